package wire

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const tokenSecret = "wire-secret"

// securedSettings turn on the authorizer and delegation tokens, and SASL on the second listener. The first one serves a super user.
func securedSettings() []string {
	return []string{
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users=User:ANONYMOUS;User:admin",
		"delegation.token.secret.key=" + tokenSecret,
		"delegation.token.expiry.time.ms=3600000",
		"delegation.token.max.lifetime.ms=36000000",
		"listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SECOND:SASL_PLAINTEXT",
		"listener.name.second.sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256",
		"listener.name.second.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;",
		"listener.name.second.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required " +
			`user_admin="admin" user_alice="alice" user_bob="bob" user_carol="carol" user_dave="dave";`,
	}
}

// securedCases run on a node with securedSettings.
func securedCases() []testCase { return slices.Concat(aclCases(), tokenCases()) }

func TestSecuredWeir(t *testing.T)  { runSecured(t, false) }
func TestSecuredKafka(t *testing.T) { runSecured(t, true) }

func runSecured(t *testing.T, kafka bool) {
	t.Parallel()
	n := startNode(t, kafka, securedSettings()...)
	for _, c := range securedCases() {
		if !kafka || c.weirOnly == "" {
			t.Run(c.name, func(t *testing.T) { runCase(t, n, c) })
		}
	}
}

// login continues the session as a user of the second listener.
func (s *session) login(user string) *session {
	s.Helper()
	s.handshake("PLAIN")
	s.authenticate([]byte("\x00" + user + "\x00" + user))
	return s
}

func (s *session) handshake(mechanism string) {
	s.Helper()
	s.c.Close()
	s.c = s.dialTo(s.node.second)
	if res := s.ask(&kmsg.SASLHandshakeRequest{Mechanism: mechanism}, 1).(*kmsg.SASLHandshakeResponse); res.ErrorCode != 0 {
		s.Fatalf("handshake: %+v", res)
	}
}

func (s *session) authenticate(message []byte) []byte {
	s.Helper()
	res := s.ask(&kmsg.SASLAuthenticateRequest{SASLAuthBytes: message}, 2).(*kmsg.SASLAuthenticateResponse)
	if res.ErrorCode != 0 {
		s.Fatalf("login: %s", str(res.ErrorMessage))
	}
	return res.SASLAuthBytes
}

// awaitApplied waits until Apache Kafka's broker has applied all changes so far. Weir has done so when it responds.
func (s *session) awaitApplied() {
	s.awaitNextUpdate() // it may arrive together with the change, and be applied before it
	s.awaitNextUpdate()
}
