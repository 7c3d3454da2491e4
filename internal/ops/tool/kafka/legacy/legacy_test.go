package legacy

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"testing"

	"weir/internal/addon/zookeeper"
	"weir/internal/addon/zookeeper/zktest"
	"weir/internal/ops/cli"
)

// serveCluster returns the address of a listener that shows a cluster under /k.
func serveCluster(t *testing.T) string {
	const node = `{"endpoints":["A://h:%d","B://h:%d"],"listener_security_protocol_map":{"A":"PLAINTEXT","B":"SSL"}}`
	tree := zktest.New()
	tree.Put("/k/cluster/id", `{"id":"c"}`)
	tree.Put("/k/controllers/9", fmt.Sprintf(node, 5, 6))
	tree.Put("/k/brokers/ids/0", fmt.Sprintf(node, 1, 2))
	tree.Put("/k/brokers/ids/1", fmt.Sprintf(node, 3, 4))
	socket, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := zookeeper.Serve(socket, zookeeper.Options{Backend: tree, Log: slog.New(slog.DiscardHandler)})
	t.Cleanup(func() { server.Close() })
	return socket.Addr().String()
}

func TestOldCommandLines(t *testing.T) {
	address := serveCluster(t)
	const found = "ran --bootstrap-server h:1,h:3 "
	for _, c := range []struct {
		tool string
		args string
		want string
	}{
		{"topics", "--zookeeper ZK/k --list --force", found + "--list\n"},
		{"topics", "--list -zookeeper=ZK/k", found + "--list\n"},
		{"topics", "--topic --zookeeper --list", "ran --topic --zookeeper --list\n"},
		{"topics", "--list --zookeeper", "Option zookeeper requires an argument"},
		{"topics", "--list --zookeeper ZK", "use ZK/k"},
		{"topics", "--list --zookeeper ZK/K", "under /k, not under /K"},
		{"topics", "--zookeeper ZK/k --alter --topic t --config a", `must be in the format "key=val"`},
		{"topics", "--zookeeper ZK/k --alter --topic t --config a=b --list", "--list can't be used with --alter"},
		{"configs", "--zookeeper ZK/k --describe", found + "--describe\n"},
		{"reassign-partitions", "--zookeeper ZK/k --bootstrap-server b:1 --verify", "ran --bootstrap-server b:1 --verify\n"},
		{"acls", "--authorizer-properties zookeeper.connect=ZK/k --list", found + "--list\n"},
		{"consumer-groups", "--zookeeper ZK/k --delete --topic t", found + "--topic t --delete-offsets\n"},
		{"console-consumer", "--zookeeper ZK/k --new-consumer --whitelist a", found + "--include a\n"},
		{"console-consumer", "--zookeeper ZK/k --consumer-property security.protocol=SSL", "ran --bootstrap-server h:2,h:4 "},
		{"console-consumer", "--zookeeper ZK/k --consumer-property security.protocol=SASL_SSL", "have no SASL_SSL listener"},
		{"console-consumer", "--zookeeper ZK/k --blacklist a", "--blacklist is not supported"},
		{"console-producer", "--broker-list b:1 --queue-size 5", "--queue-size has no effect"},
	} {
		syntax := &cli.Jopt{}
		for _, name := range []string{"topic", "config", "bootstrap-server", "consumer-property"} {
			syntax.Options = append(syntax.Options, cli.Option{Name: name, Arg: "value"})
		}
		tool := Wrap(cli.Command{Name: c.tool, Syntax: syntax, Run: func(_ context.Context, e *cli.Env, args []string) error {
			e.Println("ran " + strings.Join(args, " "))
			return nil
		}}, cli.Command{})
		var out strings.Builder
		cli.Main(t.Context(), &cli.Env{Stdout: &out, Stderr: &out}, tool, strings.Fields(strings.ReplaceAll(c.args, "ZK", address)))
		if got := strings.ReplaceAll(out.String(), address, "ZK"); !strings.Contains(got, c.want) {
			t.Errorf("%s %s: want %q in %q", c.tool, c.args, c.want, got)
		}
	}
}

func TestMissingZooKeeperNamesBothWays(t *testing.T) {
	socket, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	socket.Close()
	var out strings.Builder
	tool := Wrap(cli.Command{Name: "topics", Syntax: &cli.Jopt{}}, cli.Command{})
	args := []string{"--zookeeper", socket.Addr().String(), "--list"}
	cli.Main(t.Context(), &cli.Env{Stdout: &out, Stderr: &out}, tool, args)
	for _, want := range []string{"docs/operate/zookeeper.md", "--bootstrap-server 127.0.0.1:9092 --list"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("want %q in %q", want, &out)
		}
	}
}

func TestTopicConfigsBecomeConfigsFlags(t *testing.T) {
	changes, err := configChanges(line{newFlag("config", "a=x,y"), newFlag("delete-config", "c"), newFlag("config", "b=1")})
	if got := strings.Join(changes.args(), " "); err != nil || got != "--delete-config c --add-config a=[x,y],b=1" {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestDeleteWithZooKeeperRefusesInternalTopics(t *testing.T) {
	address := serveCluster(t)
	for _, c := range []struct {
		flags, matches string
		deletes        bool
	}{
		{"--zookeeper " + address + "/k", "a b", true},
		{"--zookeeper " + address + "/k", "__consumer_offsets a", false},
		{"--zookeeper " + address + "/k", "__transaction_state", false},
		{"--bootstrap-server b:1", "__consumer_offsets", true},
	} {
		deleted := false
		syntax := &cli.Jopt{Options: []cli.Option{{Name: "topic", Arg: "name"}, {Name: "bootstrap-server", Arg: "address"}}}
		tool := Wrap(cli.Command{Name: "topics", Syntax: syntax, Run: func(_ context.Context, e *cli.Env, args []string) error {
			if slices.Contains(args, "--list") {
				for name := range strings.FieldsSeq(c.matches) {
					e.Println(name)
				}
			}
			deleted = deleted || slices.Contains(args, "--delete")
			return nil
		}}, cli.Command{})
		var out strings.Builder
		code := cli.Main(t.Context(), &cli.Env{Stdout: &out, Stderr: &out}, tool, strings.Fields(c.flags+" --delete --topic .*"))
		if deleted != c.deletes || (code == 0) != c.deletes || strings.Contains(out.String(), "internal topic") == c.deletes {
			t.Errorf("%s on %q: deleted %v, exit code %d, output %q", c.flags, c.matches, deleted, code, out.String())
		}
	}
}
