package interop

import (
	"path/filepath"
	"testing"

	"github.com/cockroachdb/datadriven"

	"weir/test/testnode"
)

// TestSecurityTools runs the scenarios for ACLs, quotas, SCRAM and tokens on Weir. TestToolsOnApache records them.
func TestSecurityTools(t *testing.T) {
	for _, tools := range []testnode.System{testnode.Ours, testnode.Apache} {
		p := pair{tools, testnode.Ours}
		if p.short() || recording() {
			continue
		}
		t.Run(p.String(), func(t *testing.T) {
			p.require(t)
			n := testnode.New(t, testnode.Options{System: testnode.Ours, Props: map[string]string{
				"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS",
			}})
			n.Start(t)
			s := newStage(p, n)
			s.name("", n)
			for _, name := range []string{"acls", "acls-exact", "delegation-tokens", "quotas"} {
				t.Run(name, func(t *testing.T) {
					path := filepath.Join("testdata", "tools-apache", name)
					datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string { return s.run(t, d) })
				})
			}
			n.Stop(t)
		})
	}
}
