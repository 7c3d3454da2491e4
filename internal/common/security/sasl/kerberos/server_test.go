package kerberos

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"

	"weir/internal/common/base/clock"
	"weir/internal/common/security/sasl"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func writeFile(t testing.TB, dir, name string, data []byte) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// realm issues tickets without a KDC.
type realm struct {
	keys    *keytab.Keytab
	clock   *clock.Manual
	options Options
	server  *Server
}

func newRealm(t testing.TB) *realm {
	r := &realm{keys: keytab.New(), clock: clock.NewManual(time.Unix(1_800_000_000, 0))}
	for _, service := range []string{"kafka/host", "other/host"} {
		if err := r.keys.AddEntry(service, "A.TEST", rand.Text(), r.clock.Now(), 1, etypeID.AES128_CTS_HMAC_SHA1_96); err != nil {
			t.Fatal(err)
		}
	}
	keys := writeFile(t, t.TempDir(), "keytab", must(r.keys.Marshal()))
	conf := writeFile(t, t.TempDir(), "conf", []byte("[libdefaults]\ndefault_realm=A.TEST\ndns_lookup_kdc=no"))
	r.options = Options{
		Module:     map[string]string{"useKeyTab": "true", "principal": "kafka/host", "keyTab": keys},
		Properties: map[string]string{"java.security.krb5.conf": conf},
		Clock:      r.clock,
		Replays:    new(ReplayCache),
	}
	r.server = must(NewServer(r.options))
	return r
}

func (r *realm) issue(user, service string, start, end time.Duration) *session {
	owner, to, now := must(parseIdentity(user, "A.TEST")), must(parseIdentity(service, "A.TEST")), r.clock.Now().UTC()
	ticket, key, err := messages.NewTicket(owner.name, owner.realm, to.name, to.realm, types.NewKrbFlags(), r.keys,
		etypeID.AES128_CTS_HMAC_SHA1_96, 1, now, now.Add(start), now.Add(end), now.Add(end))
	if err != nil {
		panic(err)
	}
	return &session{client: &Client{clock: r.clock}, ticket: &hostTicket{credential: credential{client: owner, ticket: ticket, key: key}}}
}

func (r *realm) alice() *session { return r.issue("alice", "kafka/host", 0, time.Hour) }

// converse runs an exchange to its end. change may alter each message of either side, counted from 0.
func converse(server *Server, challenge func([]byte) (bool, []byte, error), message []byte, change func(int, []byte)) (string, error) {
	exchange := server.Begin()
	for n := 0; ; n += 2 {
		change(n, message)
		result, err := exchange.Step(context.Background(), message)
		if err != nil || result.Done {
			return result.Principal.Name, err
		}
		change(n+1, result.Reply)
		if _, message, err = challenge(result.Reply); err != nil {
			return "", err
		}
	}
}

func unchanged(int, []byte) {}

func logIn(server *Server, s *session) (string, error) {
	return converse(server, s.Challenge, must(s.buildRequest()), unchanged)
}

func TestLoginMapsTheName(t *testing.T) {
	r := newRealm(t)
	r.options.Settings = map[string]string{"sasl.kerberos.principal.to.local.rules": "RULE:[1:$1@$0](.*@B.TEST)s/@.*/-b/,DEFAULT"}
	server := must(NewServer(r.options))
	for user, want := range map[string]string{"alice": "alice", "kafka/host": "kafka", "bob@B.TEST": "bob-b"} {
		if got, err := logIn(server, r.issue(user, "kafka/host", 0, time.Hour)); got != want || err != nil {
			t.Errorf("%s: %q, %v", user, got, err)
		}
	}
}

func TestBadTicketsAreRefused(t *testing.T) {
	r := newRealm(t)
	otherName, otherRealm, otherKey, skewed := r.alice(), r.issue("alice@B.TEST", "kafka/host", 0, time.Hour), r.alice(), r.alice()
	otherName.ticket.client.name.NameString = []string{"admin"}
	otherRealm.ticket.client.realm = "A.TEST"
	otherKey.ticket.key = r.alice().ticket.key
	skewed.client.clock = clock.NewManual(r.clock.Now().Add(6 * time.Minute))
	for _, c := range []struct {
		session *session
		want    string
	}{
		{r.issue("alice", "other/host", 0, time.Hour), "no key of kafka/host@A.TEST"},
		{r.issue("alice", "kafka/host", -time.Hour, -6*time.Minute), "expired"},
		{r.issue("alice", "kafka/host", 6*time.Minute, time.Hour), "not valid yet"},
		{r.issue("alice@B.TEST", "kafka/host", 0, time.Hour), "no rule"},
		{r.issue("alice@A.TEST@B.TEST", "kafka/host", 0, time.Hour), "not of the form"},
		{otherName, "another client"},
		{otherRealm, "another client"},
		{otherKey, "does not belong"},
		{skewed, "clock differs"},
	} {
		if _, err := logIn(r.server, c.session); !errors.As(err, new(*sasl.Refusal)) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v; want %q", err, c.want)
		}
	}
}

func TestChangedMessagesEndTheLogin(t *testing.T) {
	r := newRealm(t)
	for _, target := range []int{0, 1, 3, 4} { // message 2 is empty
		s := r.alice()
		_, err := converse(r.server, s.Challenge, must(s.buildRequest()), func(n int, message []byte) {
			if n == target {
				message[len(message)-1] ^= 1
			}
		})
		if err == nil {
			t.Errorf("message %d was changed, and the login succeeded", target)
		}
	}
}

func TestReplaysAreRefusedOnEveryListener(t *testing.T) {
	r := newRealm(t)
	second, s := must(NewServer(r.options)), r.alice()
	s.client.clock = clock.NewManual(r.clock.Now().Add(14 * time.Minute))
	must(logIn(r.server, r.alice()))
	r.clock.Advance(9 * time.Minute) // shortly before the cache rotates
	request := must(s.buildRequest())
	must(r.server.Begin().Step(t.Context(), request))
	for range 10 {
		r.clock.Advance(time.Minute)
		if _, err := second.Begin().Step(t.Context(), request); err == nil || !strings.Contains(err.Error(), "replay") {
			t.Fatal(r.clock.Now(), err)
		}
	}
}

func TestRotatedWrapToken(t *testing.T) {
	key := newRealm(t).alice().ticket.key
	token := must((&securityContext{key: key}).wrap(noSecurityLayer + "alice"))
	cut := len(token) - 12
	rotated := slices.Concat(token[:16], token[cut:], token[16:cut])
	rotated[7] = 12
	server := &securityContext{key: key, flags: sentByAcceptor}
	if err := server.checkLayers(rotated); err != nil {
		t.Error(err)
	}
	if server.checkLayers(must(server.wrap(noSecurityLayer))) == nil {
		t.Error("the server accepted its own token")
	}
	if server.checkLayers(must((&securityContext{key: key}).wrap("\x04\x00\x10\x00"))) == nil {
		t.Error("the server accepted a security layer")
	}
}

func TestBadKeytabsStopTheStart(t *testing.T) {
	r := newRealm(t)
	data := must(r.keys.Marshal())
	for want, content := range map[string][]byte{
		"damaged":              data[:len(data)-3],
		"no permitted AES key": bytes.ReplaceAll(data, []byte("kafka"), []byte("other")),
	} {
		r.options.Module["keyTab"] = writeFile(t, t.TempDir(), "keytab", content)
		_, err := NewServer(r.options)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), string(r.keys.Entries[0].Key.KeyValue)) {
			t.Errorf("%q; want %q", err, want)
		}
	}
}

func FuzzTokens(f *testing.F) {
	r := newRealm(f)
	s := r.alice()
	message, exchange := must(s.buildRequest()), r.server.Begin()
	for range 3 {
		f.Add(message)
		if result := must(exchange.Step(f.Context(), message)); !result.Done {
			f.Add(result.Reply)
			_, message, _ = s.Challenge(result.Reply)
		}
	}
	short := messages.APReq{MsgType: 14, APOptions: types.NewKrbFlags(), Ticket: s.ticket.ticket}
	short.Ticket.EncPart.Cipher = []byte{1} // gokrb5 panics on a ciphertext shorter than its checksum
	f.Add(must(frame(requestPrefix, must(short.Marshal()))))
	f.Fuzz(func(t *testing.T, message []byte) {
		if _, err := r.server.Begin().Step(t.Context(), message); !errors.As(err, new(*sasl.Refusal)) {
			t.Fatalf("the first message gave %v", err)
		}
		if (&securityContext{key: s.ticket.key, flags: sentByAcceptor}).checkLayers(message) == nil {
			t.Fatal("a token of another key was accepted")
		}
		if _, _, err := (&session{client: s.client, ticket: s.ticket}).Challenge(message); err == nil {
			t.Fatal("the client accepted a reply to another request")
		}
	})
}
