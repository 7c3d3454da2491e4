package console

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

func TestClientsPageKeepsToTheViewersRights(t *testing.T) {
	t.Parallel()
	tm := newTeam(t, startSecured(t).Bootstrap())
	alice := tm.signIn("alice")
	alice.await("/clients", "needs the right")
	wantTexts(t, "/topics", alice.send("/topics", nil).body, false, `href="/clients"`)
	tm.wantDenials(false)

	tm.grant(onCluster(kadm.OpDescribeConfigs))
	alice.await("/clients/table", ", and also ") // client ids can contain the names of groups
	tm.grant(onCluster(kadm.OpDescribe))
	alice.await("/clients/table", ">admin<")
	for _, page := range []string{"/clients/table", "/clients/table?view=topic"} {
		wantTexts(t, page, alice.send(page, nil).body, false, "secret.a", ">Limit<")
	}
	tm.signIn("admin").await("/clients/table", ">Limit<")
}
