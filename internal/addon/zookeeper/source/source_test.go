package source

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"strings"
	"testing"

	"github.com/go-zookeeper/zk"

	"weir/internal/addon/zookeeper"
	"weir/internal/addon/zookeeper/zktest"
	"weir/internal/common/config"
	"weir/internal/common/security/jaas"
	"weir/internal/common/security/testcert"
)

func listen(t *testing.T) net.Listener {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

func serve(t *testing.T, l net.Listener) string {
	tree := zktest.New()
	tree.Put("/kafka/cluster/id", "id")
	tree.Put("/kafka/hbase/large", "not read")
	tree.Put("/kafka/config/users/alice", "credential")
	for i := range 2 * inFlight {
		tree.Put(fmt.Sprint("/kafka/config/topics/t", i), fmt.Sprint(i))
	}
	t.Cleanup(zookeeper.Serve(l, zookeeper.Options{Backend: tree, Log: slog.New(slog.DiscardHandler)}).Close)
	return l.Addr().String()
}

func open(t *testing.T, broker map[string]string) (*Session, error) {
	settings, err := NewSettings(broker, config.Host{}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	s, err := Open(t.Context(), settings)
	if err == nil {
		t.Cleanup(s.Close)
	}
	return s, err
}

// hangUp returns the address of a server that closes every connection.
func hangUp(t *testing.T) string {
	l := listen(t)
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			conn.Close()
		}
	}()
	return l.Addr().String()
}

func TestReadsWhatIsNeededFromTheFirstWorkingServer(t *testing.T) {
	broken := hangUp(t)
	if _, err := open(t, map[string]string{"zookeeper.connect": broken}); err == nil || !strings.Contains(err.Error(), "closed the connection") {
		t.Errorf("a server that hangs up: %v", err)
	}
	s, err := open(t, map[string]string{"zookeeper.connect": broken + "," + serve(t, listen(t)) + "/kafka"})
	if err != nil {
		t.Fatal(err)
	}
	root, err := s.Read()
	if err != nil {
		t.Fatal(err)
	}
	for i := range 2 * inFlight {
		if n := root.Children["config"].Children["topics"].Children[fmt.Sprint("t", i)]; n == nil || string(n.Data) != fmt.Sprint(i) || n.Created == 0 {
			t.Fatalf("topic %d: %+v", i, n)
		}
	}
	if foreign := root.Children["hbase"]; foreign == nil || foreign.Children != nil {
		t.Errorf("a foreign znode must be listed and not read: %+v", foreign)
	}
}

// failing returns an error for one operation on one path.
type failing struct {
	reader
	call string
	err  error
}

func (f failing) Get(path string) ([]byte, *zk.Stat, error) {
	if f.call == "get "+path {
		return nil, nil, f.err
	}
	return f.reader.Get(path)
}

func (f failing) Children(path string) ([]string, *zk.Stat, error) {
	if f.call == "list "+path {
		return nil, nil, f.err
	}
	return f.reader.Children(path)
}

func TestOnlyADeletedZnodeIsLeftOut(t *testing.T) {
	s, err := open(t, map[string]string{"zookeeper.connect": serve(t, listen(t)) + "/kafka"})
	if err != nil {
		t.Fatal(err)
	}
	working := s.reader
	for _, call := range []string{"get /kafka", "list /kafka/config/users", "get /kafka/config/users/alice"} {
		for _, cause := range []error{zk.ErrNoAuth, zk.ErrConnectionClosed} {
			s.reader = failing{working, call, cause}
			if root, err := s.Read(); root != nil || err == nil || !strings.HasPrefix(err.Error(), strings.Fields(call)[1]+": ") {
				t.Errorf("%s with %v: %v", call, cause, err)
			}
		}
	}
	s.reader = failing{working, "get /kafka/config/users/alice", zk.ErrNoNode}
	if root, err := s.Read(); err != nil || len(root.Children["config"].Children["users"].Children) > 0 {
		t.Errorf("a deleted znode: %v", err)
	}
}

func TestTLSVerifiesTheServer(t *testing.T) {
	ca := testcert.NewCA(t, "ca")
	address := serve(t, tls.NewListener(listen(t), &tls.Config{
		Certificates: []tls.Certificate{ca.Issue(testcert.Spec{Name: "zk"}).TLS()}, ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: ca.Pool(),
	}))
	for _, trusted := range []*testcert.CA{ca, testcert.NewCA(t, "other")} {
		broker := map[string]string{"zookeeper.connect": address, "zookeeper.ssl.client.enable": "true"}
		for key, value := range trusted.Settings(testcert.PEM, testcert.Spec{Name: "broker"}) {
			if !strings.HasSuffix(key, ".type") { // the file's name tells it
				broker["zookeeper."+key] = value
			}
		}
		if _, err := open(t, broker); (err == nil) != (trusted == ca) {
			t.Errorf("with the server's authority: %t: %v", trusted == ca, err)
		}
	}
}

func TestLoginFromJAASFile(t *testing.T) {
	const (
		digest   = `{ org.apache.zookeeper.server.auth.DigestLoginModule required username="kafka" password="secret"; };`
		kerberos = `{ com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true; };`
	)
	for _, c := range []struct{ text, property, want string }{
		{"Client " + digest, "", "&{kafka secret} <nil>"},
		{"KafkaServer " + digest, "", "<nil> <nil>"},
		{"Client " + kerberos, "", "with Kerberos"},
		{"Client " + kerberos, "zookeeper.sasl.client=false", "<nil> <nil>"},
		{"Client " + kerberos + " Other " + digest, "zookeeper.sasl.clientconfig=Other", "&{kafka secret} <nil>"},
		{"Client { a.Module required; };", "", "has no username"},
		{"", jaas.FileProperty + "=missing", "file does not exist"},
	} {
		key, value, _ := strings.Cut(c.property, "=")
		host := config.Host{Properties: map[string]string{jaas.FileProperty: "jaas.conf"}, ReadFile: func(path string) ([]byte, error) {
			if path != "jaas.conf" {
				return nil, fs.ErrNotExist
			}
			return []byte(c.text), nil
		}}
		host.Properties[key] = value
		if got := fmt.Sprintln(readLogin(host)); !strings.Contains(got, c.want) {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

// The example of RFC 2831, section 4.
func TestDigestMatchesTheRFC(t *testing.T) {
	for a2, want := range map[string]string{
		"AUTHENTICATE:imap/elwood.innosoft.com": "d388dad90d4bbd760a152321f2143af7", ":imap/elwood.innosoft.com": "ea40f60335c427b5527b84dbabcdfffd",
	} {
		if got := (login{"chris", "secret"}).prove("elwood.innosoft.com", "OA6MG9tEQGm2hh", "OA6MHXh6VqTrRk", a2); got != want {
			t.Errorf("%s: %s", a2, got)
		}
	}
}

// FuzzLogin requires that a server which does not know the password cannot complete a login.
func FuzzLogin(f *testing.F) {
	frame := func(token string) []byte { return appendSized(nil, appendSized(make([]byte, 16), []byte(token))) }
	f.Add(append(frame(`realm="zk-sasl-md5",nonce="abc",charset=utf-8`), frame("rspauth=00000000000000000000000000000000")...))
	f.Add(frame("Kerberos"))
	f.Add([]byte("HTTP/1.1 400 Bad Request"))
	f.Fuzz(func(t *testing.T, responses []byte) {
		conn := struct {
			io.Reader
			io.Writer
		}{bytes.NewReader(responses), io.Discard}
		if err := (login{"kafka", "secret"}).run(conn, "nonce"); err == nil || errors.Is(err, io.EOF) {
			t.Fatalf("the result is %v", err)
		}
	})
}
