package doctor_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"weir/internal/common/base/notice"
	"weir/test/harness/testnode"
)

func TestTimeoutsOfLibrariesNeedTheClientsFlag(t *testing.T) {
	t.Parallel()
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: testnode.Nodes(2, testnode.Member{})})
	c.Start(t)
	n := c.Node(1)
	app := n.Client(t)
	testnode.Until(t, testnode.Patience, "the timeouts for franz-go", func() error {
		if err := app.Ping(t.Context()); err != nil {
			return err
		}
		out := testnode.Weir(t, "", "doctor", "-b", n.Addr, "--clients")
		if !strings.Contains(out.Stdout, "--client franz-go") {
			return fmt.Errorf("%+v", out)
		}
		return nil
	})
	out := testnode.Weir(t, "", "doctor", "-b", n.Addr)
	if out.Stdout == "" || strings.Contains(out.Stdout, "--client franz-go") {
		t.Errorf("without the flag: %+v", out)
	}
}

func TestRepeatedFailedLoginsAreNamed(t *testing.T) {
	t.Parallel()
	c := testnode.NewCluster(t, testnode.ClusterOptions{
		Members: testnode.Nodes(1, testnode.Member{}), Security: &testnode.Security{Protocol: "SASL_PLAINTEXT"},
	})
	c.Start(t)
	n := c.Node(1)
	login := plain.Auth{User: testnode.AdminUser, Pass: "outdated-password"}
	app, err := kgo.NewClient(kgo.SeedBrokers(n.Addr), kgo.SASL(login.AsMechanism()))
	if err != nil {
		t.Fatal(err)
	}
	defer app.Close()
	properties := n.Secured.ClientProperties(testnode.AdminUser)
	examineAfter := func(failures int) testnode.Output {
		for range failures {
			if err := app.Ping(t.Context()); err == nil {
				t.Fatal("a wrong password was accepted")
			}
		}
		return testnode.Weir(t, "", "doctor", "-b", n.Addr, "--command-config", properties)
	}
	if out := examineAfter(1); strings.Contains(out.Stdout, notice.LoginFailed) {
		t.Errorf("one failure is reported: %+v", out)
	}
	out := examineAfter(5).IgnoreHostDisk()
	for _, want := range []string{notice.LoginFailed, "correct its credentials"} {
		if out.Code != 0 || !strings.Contains(out.Stdout, want) || strings.Contains(out.Stdout, login.Pass) {
			t.Errorf("want %q and no password in %+v", want, out)
		}
	}
}
