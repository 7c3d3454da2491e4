package broker_test

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"weir/internal/node/broker"
)

// revocation is a node with the SCRAM users jo and kim. The name jo also logs in with PLAIN and OAUTHBEARER.
type revocation struct {
	*testing.T
	node  *broker.Broker
	logs  *logBuffer
	admin *kadm.Client
}

func startRevocation(t *testing.T) revocation {
	t.Parallel()
	b, logs := startTLSNode(t, saslNodeProperties+`sasl.enabled.mechanisms=PLAIN,OAUTHBEARER,SCRAM-SHA-256,SCRAM-SHA-512
delegation.token.secret.key=secret
listener.name.users.scram-sha-256.sasl.jaas.config=ScramLoginModule required;
listener.name.users.scram-sha-512.sasl.jaas.config=ScramLoginModule required;`)
	c := newClient(t, b)
	t.Cleanup(c.Close)
	r := revocation{t, b, logs, kadm.NewClient(c)}
	r.setPassword("jo", kadm.ScramSha256, "first")
	r.setPassword("kim", kadm.ScramSha256, "first")
	return r
}

func (r revocation) check(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r revocation) alter(remove []kadm.DeleteSCRAM, set []kadm.UpsertSCRAM) error {
	altered, err := r.admin.AlterUserSCRAMs(r.Context(), remove, set)
	return errors.Join(err, altered.Error())
}

func (r revocation) setPassword(user string, m kadm.ScramMechanism, password string) {
	r.Helper()
	r.check(r.alter(nil, []kadm.UpsertSCRAM{{User: user, Mechanism: m, Iterations: 4096, Password: password}}))
}

func (r revocation) remove(user string, m kadm.ScramMechanism) {
	r.Helper()
	r.check(r.alter([]kadm.DeleteSCRAM{{User: user, Mechanism: m}}, nil))
}

func asUser(name string) sasl.Mechanism {
	return scram.Auth{User: name, Pass: "first"}.AsSha256Mechanism()
}

// begin returns a connection and a function that sends the next message of its login.
func (r revocation) begin(m sasl.Mechanism) (net.Conn, func() (done bool, err error)) {
	r.Helper()
	conn, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", r.node.Addresses()[1].Port))
	r.check(err)
	r.Cleanup(func() { conn.Close() })
	r.check(conn.SetDeadline(time.Now().Add(time.Minute)))
	session, message, err := m.Authenticate(r.Context(), "localhost")
	r.check(err)
	_, err = exchangeRequest(conn, &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: m.Name()})
	r.check(err)
	return conn, func() (done bool, err error) {
		response, err := exchangeRequest(conn, &kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: message})
		if err != nil {
			return false, err
		}
		res := response.(*kmsg.SASLAuthenticateResponse)
		if res.ErrorCode != 0 {
			return false, kerr.ErrorForCode(res.ErrorCode)
		}
		done, message, err = session.Challenge(res.SASLAuthBytes)
		return done, err
	}
}

func (r revocation) connect(m sasl.Mechanism) net.Conn {
	r.Helper()
	conn, step := r.begin(m)
	for done := false; !done; {
		var err error
		done, err = step()
		r.check(err)
	}
	return conn
}

func (r revocation) wantOpen(conns ...net.Conn) {
	r.Helper()
	for i, conn := range conns {
		if _, err := exchangeRequest(conn, &kmsg.MetadataRequest{Version: 1}); err != nil {
			r.Errorf("connection %d: %v", i, err)
		}
	}
}

func (r revocation) wantClosed(conns ...net.Conn) {
	r.Helper()
	deadline := time.Now().Add(5 * time.Second)
	for i, conn := range conns {
		r.check(conn.SetDeadline(deadline))
		if n, err := io.Copy(io.Discard, conn); n > 0 || errors.Is(err, os.ErrDeadlineExceeded) {
			r.Fatalf("connection %d: %d bytes, %v", i, n, err)
		}
	}
}

// createToken returns the token's HMAC and its login.
func (r revocation) createToken(requester net.Conn, owner string) ([]byte, sasl.Mechanism) {
	r.Helper()
	req := &kmsg.CreateDelegationTokenRequest{Version: 3, OwnerPrincipalType: new("User"), OwnerPrincipalName: &owner}
	token := r.callFlexible(requester, req).(*kmsg.CreateDelegationTokenResponse)
	r.check(kerr.ErrorForCode(token.ErrorCode))
	auth := scram.Auth{User: token.TokenID, Pass: base64.StdEncoding.EncodeToString(token.HMAC), IsToken: true}
	return token.HMAC, auth.AsSha256Mechanism()
}

// afterTags reads a response whose header ends with an empty list of tags.
type afterTags struct{ kmsg.Response }

func (a afterTags) ReadFrom(body []byte) error { return a.Response.ReadFrom(body[1:]) }

type flexibleRequest struct{ kmsg.Request }

func (f flexibleRequest) ResponseKind() kmsg.Response { return afterTags{f.Request.ResponseKind()} }

func (r revocation) callFlexible(conn net.Conn, req kmsg.Request) kmsg.Response {
	r.Helper()
	res, err := exchangeRequest(conn, flexibleRequest{req})
	r.check(err)
	return res.(afterTags).Response
}

func TestDeletionClosesOnlyThatUsersConnections(t *testing.T) {
	r := startRevocation(t)
	encode := base64.RawURLEncoding.EncodeToString
	token := encode([]byte(`{"alg":"none"}`)) + "." + encode([]byte(`{"sub":"jo","exp":99999999999}`)) + "."
	others := []net.Conn{
		r.connect(asUser("kim")), r.connect(plainLogin(marker + "-old")),
		r.connect(oauth.Auth{Token: token}.AsMechanism()),
	}
	var crowd []net.Conn
	for range 10 {
		crowd = append(crowd, r.connect(asUser("jo")))
	}
	_, err := r.admin.CreateTopic(t.Context(), 1, 1, nil, "quiet")
	r.check(err)
	fetch := kmsg.NewPtrFetchRequest()
	fetch.Version, fetch.MaxWaitMillis, fetch.MinBytes = 4, 60_000, 1
	partitions := []kmsg.FetchRequestTopicPartition{{PartitionMaxBytes: 1000}}
	fetch.Topics = []kmsg.FetchRequestTopic{{Topic: "quiet", Partitions: partitions}}
	waiting := new(kmsg.RequestFormatter).AppendRequest(nil, fetch, 1)
	_, err = crowd[0].Write(waiting)
	r.check(err)
	_, err = crowd[1].Write(waiting[:10]) // a slow peer
	r.check(err)

	r.remove("jo", kadm.ScramSha256)
	r.setPassword("jo", kadm.ScramSha256, "first")
	r.wantClosed(crowd...)
	r.wantOpen(append(others, r.connect(asUser("jo")))...)
	awaitLog(t, r.logs, "its login was revoked")
}

func TestNewPasswordLeavesConnectionsOpen(t *testing.T) {
	r := startRevocation(t)
	conn := r.connect(asUser("jo"))
	_, login := r.createToken(conn, "jo")
	withToken := r.connect(login)
	r.setPassword("jo", kadm.ScramSha256, "second")
	both := r.alter([]kadm.DeleteSCRAM{{User: "jo", Mechanism: kadm.ScramSha256}},
		[]kadm.UpsertSCRAM{{User: "jo", Mechanism: kadm.ScramSha512, Iterations: 4096, Password: "third"}})
	if !errors.Is(both, kerr.DuplicateResource) {
		t.Errorf("a deletion and a password in one request: %v", both)
	}
	r.setPassword("jo", kadm.ScramSha512, "third")
	r.remove("jo", kadm.ScramSha256)
	r.wantOpen(conn, withToken, r.connect(login))
	r.remove("jo", kadm.ScramSha512)
	r.wantClosed(conn, withToken)
}

func TestLoginFailsIfItsUserIsDeletedMeanwhile(t *testing.T) {
	r := startRevocation(t)
	_, step := r.begin(asUser("jo"))
	_, err := step()
	r.check(err)
	r.remove("jo", kadm.ScramSha256)
	r.setPassword("jo", kadm.ScramSha256, "second")
	if _, err := step(); !errors.Is(err, kerr.SaslAuthenticationFailed) {
		t.Errorf("the last step: %v", err)
	}
}

func TestUserWhoDeletesItselfGetsOnlyThatResponse(t *testing.T) {
	r := startRevocation(t)
	idle, busy := r.connect(asUser("jo")), r.connect(asUser("kim"))
	for user, conn := range map[string]net.Conn{"jo": idle, "kim": busy} {
		deletions := []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: user, Mechanism: 1}}
		res := r.callFlexible(conn, &kmsg.AlterUserSCRAMCredentialsRequest{Deletions: deletions})
		r.check(kerr.ErrorForCode(res.(*kmsg.AlterUserSCRAMCredentialsResponse).Results[0].ErrorCode))
	}
	if _, err := exchangeRequest(busy, &kmsg.MetadataRequest{Version: 1}); err == nil {
		t.Error("a deleted user's request was served")
	}
	r.wantClosed(idle, busy)
}

func TestEndedTokensLoseTheirConnections(t *testing.T) {
	r := startRevocation(t)
	jo, kim := r.connect(asUser("jo")), r.connect(asUser("kim"))
	_, kept := r.createToken(kim, "kim")
	survivor := r.connect(kept)
	var ended []net.Conn
	for _, periodMs := range []int64{-1, 1} { // the first removes the token, and the second lets it expire
		mac, login := r.createToken(kim, "kim")
		ended = append(ended, r.connect(login))
		res, err := exchangeRequest(kim, &kmsg.ExpireDelegationTokenRequest{HMAC: mac, ExpiryPeriodMillis: periodMs})
		r.check(err)
		r.check(kerr.ErrorForCode(res.(*kmsg.ExpireDelegationTokenResponse).ErrorCode))
	}
	_, owned := r.createToken(kim, "jo")
	_, requested := r.createToken(jo, "kim")
	ended = append(ended, r.connect(owned), r.connect(requested))
	r.remove("jo", kadm.ScramSha256)
	r.wantClosed(ended...)
	r.wantOpen(survivor, kim)
	if _, err := logIn(t, r.node, owned); !errors.Is(err, kerr.SaslAuthenticationFailed) {
		t.Errorf("the token of a deleted user: %v", err)
	}
}
