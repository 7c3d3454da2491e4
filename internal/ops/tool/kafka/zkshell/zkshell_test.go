package zkshell

import (
	"context"
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"weir/internal/addon/zookeeper"
	"weir/internal/addon/zookeeper/zktest"
	"weir/internal/ops/cli"
)

func listen(t *testing.T) net.Listener {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	return listener
}

func TestShell(t *testing.T) {
	const connected = "\nWATCHER::\n\nWatchedEvent state:SyncConnected type:None path:null\n"
	date := time.UnixMilli(0).Format("Mon Jan 02 15:04:05 MST 2006")
	for _, c := range []struct {
		args, stdin, stdout, stderr string
		code                        int
	}{
		{args: "ls /ids", stdout: "[0, 1]\n"},
		{args: "ls -R /", stdout: "/\n/ids\n/other\n/ids/0\n/ids/1\n"},
		{args: "get /ids", stdout: "null\n"},
		{args: "get /other", stdout: `\x1b[2J` + "\n"},
		{args: "get -s /ids/1", stdout: "one\ncZxid = 0x2\nctime = " + date + "\nmZxid = 0x2\nmtime = " + date + "\npZxid = 0x2\n" +
			"cversion = 0\ndataVersion = 0\naclVersion = 0\nephemeralOwner = 0x0\ndataLength = 3\nnumChildren = 0\n"},
		{args: "stat /none", stderr: "Node does not exist: /none\n", code: 1},
		{args: "get ids", stderr: "Path must start with / character\n", code: 1},
		{args: "rmr /brokers/topics/t", code: 1, stderr: "Command not found: rmr\nhint: the znodes are a view of the cluster, so no subtree can be removed; " +
			"delete a topic with kafka-topics.sh --zookeeper ADDRESS --delete --topic NAME, and a group with kafka-consumer-groups.sh --delete\n"},
		{args: "ls -x /", stderr: "ls [-s] [-w] [-R] path\n", code: 1},
		{args: "delete -v 3 /other", stderr: "version No is not valid : /other\n", code: 1},
		{stdin: "create /a {\"b\":1}\n\nget /a watch\nset /a 'x y' 0\nget /a\ndelete /a\nquit\nls /\n", stderr: "Created /a\n",
			stdout: "{\"b\":1}\n\nWATCHER::\n\nWatchedEvent state:SyncConnected type:NodeDataChanged path:/a\nx y\n"},
		{stdin: "delete /ids\nsync /\nset /a 'x", stdout: "Sync is OK\n", stderr: "Node not empty: /ids\nThe closing ' is missing\n", code: 1},
	} {
		t.Run(c.args+c.stdin, func(t *testing.T) {
			tree := zktest.New()
			tree.Put("/k/ids/0", "zero")
			tree.Put("/k/ids/1", "one")
			tree.Put("/k/other", "\x1b[2J")
			server := zookeeper.Serve(listen(t), zookeeper.Options{Backend: tree, Log: slog.New(slog.DiscardHandler)})
			defer server.Close()
			address := server.Addr().String() + "/k"
			var stdout, stderr strings.Builder
			env := &cli.Env{Stdin: strings.NewReader(c.stdin), Stdout: &stdout, Stderr: &stderr}
			code := cli.Main(t.Context(), env, Command(), strings.Fields(address+" "+c.args))
			banner := "Connecting to " + address + "\n"
			if c.args == "" {
				banner += "Welcome to ZooKeeper!\nJLine support is disabled\n"
			}
			if stdout.String() != banner+connected+c.stdout || stderr.String() != c.stderr || code != c.code {
				t.Errorf("exit code %d\n%s\nstderr:\n%s", code, &stdout, &stderr)
			}
		})
	}
}

func TestNoWritesToARealZooKeeper(t *testing.T) {
	listener := listen(t)
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			var word [4]byte
			if _, err := io.ReadFull(conn, word[:]); err == nil && string(word[:]) == "srvr" {
				_, _ = io.WriteString(conn, "Zookeeper version: 3.8.0\n") // a failure shows in the result
			}
			conn.Close()
		}
	}()
	s := &shell{env: &cli.Env{}}
	dialing, stop := context.WithCancel(t.Context())
	var err error
	s.conn, _, err = zk.Connect([]string{listener.Addr().String()}, sessionTimeout, zk.WithLogger(s),
		zk.WithEventCallback(func(zk.Event) { stop() }))
	if err != nil {
		t.Fatal(err)
	}
	defer s.close()
	<-dialing.Done()
	if err := s.execute(t.Context(), []string{"delete", "/a"}); err == nil || !strings.Contains(err.Error(), "is a real ZooKeeper") {
		t.Errorf("got %v", err)
	}
}

func FuzzLine(f *testing.F) {
	f.Add(`set -v 1 /a "x y"`)
	f.Add("create -s /a/ {}")
	f.Fuzz(func(t *testing.T, line string) {
		words, err := split(line)
		if err != nil {
			return
		}
		for _, cmd := range commands() {
			if c, err := cmd.parse(words[min(1, len(words)):]); err == nil && !strings.HasPrefix(c.path, "/") {
				t.Errorf("%s accepts the path %q", cmd.name, c.path)
			}
		}
	})
}
