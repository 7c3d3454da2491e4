package security

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/testnode"
)

func TestSecuredDefaults(t *testing.T) {
	t.Parallel()
	const mechanism = "SCRAM-SHA-512"
	n := testnode.New(t, testnode.Options{
		Security: &testnode.Security{
			Mechanisms: []string{mechanism}, ControllerMechanism: mechanism, Users: []string{"alice", "bob"},
		},
		Props: map[string]string{"weir.registry.listener": fmt.Sprintf("127.0.0.1:%d", testnode.FreePort(t))},
	})
	n.Start(t)
	weir := func(t *testing.T, code int, stdin, command, want string) {
		t.Helper()
		login := []string{"-b", n.Addr, "--command-config", n.Secured.ClientProperties(testnode.AdminUser)}
		out := testnode.Weir(t, stdin, append(strings.Fields(command), login...)...)
		if out.Code != code || !strings.Contains(out.Stdout+out.Stderr, want) {
			t.Fatalf("weir %s: %+v, want exit code %d and %q", command, out, code, want)
		}
	}
	connect := func(t *testing.T, address string, login []kgo.Opt) *kgo.Client {
		c, err := kgo.NewClient(append(login, kgo.SeedBrokers(address), kgo.RequestRetries(0))...)
		mustSucceed(t, err)
		t.Cleanup(c.Close)
		return c
	}
	admin := connect(t, n.Addr, n.Secured.ClientOptions(testnode.AdminUser))

	t.Run("deleted user", func(t *testing.T) {
		controller := connect(t, n.Controller, n.Secured.ControllerOptions("alice")).SeedBrokers()[0]
		_, err := controller.Request(t.Context(), kmsg.NewPtrDescribeQuorumRequest())
		mustSucceed(t, err)
		alice := newRegistryUser(t, n.Secured, "alice")
		alice.want(t, n, "GET /subjects", "", "200")
		weir(t, 0, "another-secret\n", "user set-password alice --password-file - --yes", "--revoke")
		_, err = controller.Request(t.Context(), kmsg.NewPtrDescribeQuorumRequest())
		mustSucceed(t, err)
		alice.password = "another-secret"
		alice.want(t, n, "GET /subjects", "", "200")

		weir(t, 0, "", "user delete alice --yes", "close the user's connections")
		alice.want(t, n, "GET /subjects", "", "401")
		if _, err := controller.Request(t.Context(), kmsg.NewPtrDescribeQuorumRequest()); err == nil {
			t.Error("the controller serves a deleted user")
		}
	})
	t.Run("revoked password", func(t *testing.T) {
		controller := connect(t, n.Controller, n.Secured.ControllerOptions("bob")).SeedBrokers()[0]
		_, err := controller.Request(t.Context(), kmsg.NewPtrDescribeQuorumRequest())
		mustSucceed(t, err)
		const revoke = " --password-file - --revoke --yes"
		weir(t, 0, "another-secret\n", "user set-password bob"+revoke, "close its connections")
		if _, err := controller.Request(t.Context(), kmsg.NewPtrDescribeQuorumRequest()); err == nil {
			t.Error("the controller serves a revoked password")
		}
		bob := newRegistryUser(t, n.Secured, "bob")
		bob.password = "another-secret"
		bob.want(t, n, "GET /subjects", "", "200")
		weir(t, 1, "another-secret\n", "user set-password "+testnode.AdminUser+revoke, "your own login")
	})
	t.Run("the nodes' user", func(t *testing.T) {
		deletion := []kadm.DeleteSCRAM{{User: testnode.NodeUser, Mechanism: kadm.ScramSha512}}
		altered, err := kadm.NewClient(admin).AlterUserSCRAMs(t.Context(), deletion, nil)
		if err != nil || !errors.Is(altered.Error(), kerr.PolicyViolation) {
			t.Errorf("%v, %v", altered, err)
		}
	})
	t.Run("keys of the file", func(t *testing.T) {
		weir(t, 1, "", "cluster set super.users=User:a --yes", "only a file can set super.users")
		weir(t, 0, "", "cluster unset allow.everyone.if.no.acl.found --yes", "")
		controller := connect(t, n.Controller, n.Secured.ControllerOptions(testnode.AdminUser)).SeedBrokers()[0]
		for _, to := range []*kgo.Broker{admin.SeedBrokers()[0], controller} {
			for _, name := range []string{"", fmt.Sprint(n.ID)} {
				set := []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "super.users", Value: new("User:a")}}
				req := kmsg.NewPtrIncrementalAlterConfigsRequest()
				req.Resources = []kmsg.IncrementalAlterConfigsRequestResource{
					{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: name, Configs: set},
				}
				res, err := req.RequestWith(t.Context(), to)
				if err != nil || res.Resources[0].ErrorCode != kerr.InvalidRequest.Code {
					t.Errorf("resource %q: %+v, %v", name, res, err)
				}
			}
		}
	})
	t.Run("file modes", func(t *testing.T) {
		weir(t, 0, "", "topic create salaries", "")
		weir(t, 0, "", "produce salaries confidential", "")
		n.Stop(t)
		seen := 0
		dirs := strings.Split(n.Prop("log.dirs")+","+n.Prop("metadata.log.dir"), ",")
		for _, dir := range strings.Fields(strings.Join(dirs, " ")) {
			mustSucceed(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
				if err != nil || path == dir {
					return err
				}
				seen++
				info, err := os.Stat(path)
				if err == nil && info.Mode().Perm()&0o007 != 0 {
					t.Errorf("%s has mode %s", path, info.Mode())
				}
				return err
			}))
		}
		if seen < 10 {
			t.Errorf("only %d files in %q", seen, dirs)
		}
	})
	t.Run("unsigned tokens", func(t *testing.T) {
		n.SetProp(t, "listener.name.broker.sasl.enabled.mechanisms", mechanism+",OAUTHBEARER")
		n.SetProp(t, "listener.name.broker.oauthbearer.sasl.jaas.config", oauthModule+" required;")
		for _, flags := range [][]string{{"--check"}, nil} {
			out := testnode.Weir(t, "", append([]string{"server", n.Properties()}, flags...)...)
			if out.Code == 0 || !strings.Contains(out.Stdout+out.Stderr, "OAUTHBEARER has no validator") {
				t.Fatalf("%v: %+v", flags, out)
			}
		}
	})
}
