package interop

import (
	"path/filepath"
	"testing"

	"github.com/cockroachdb/datadriven"

	"weir/test/harness/testnode"
)

// TestToolsOnWeir runs the scenarios for security, share groups and streams groups on Weir. TestToolsOnApache records them.
func TestToolsOnWeir(t *testing.T) {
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
			n.UseKafkasMinimum(t)
			s := newStage(p, n)
			s.name("", n)
			datadriven.Walk(t, filepath.Join("testdata", "tools-apache"), func(t *testing.T, path string) {
				datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string { return s.run(t, d) })
			})
			n.Stop(t)
		})
	}
}
