package compat

import (
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"weir/test/harness/testnode"
)

type user struct {
	name      string
	mechanism kadm.ScramMechanism
}

// The first user is in a metadata snapshot, the second only in the log.
var users = [...]user{{"alice", kadm.ScramSha256}, {"bob", kadm.ScramSha512}}

// secure adds an authorizer and a listener for SCRAM. Clients of the plaintext listener are super users.
func (c *cluster) secure(t *testing.T) {
	for _, n := range c.nodes {
		n.SetProp(t, "authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer")
		n.SetProp(t, "super.users", "User:ANONYMOUS")
		n.SetProp(t, "delegation.token.secret.key", "compat")
		n.SetProp(t, "delegation.token.expiry.time.ms", centuryMs)
		n.SetProp(t, "delegation.token.max.lifetime.ms", centuryMs)
	}
	n := c.broker
	c.saslAddr = freeAddress(t)
	n.SetProp(t, "listeners", n.Prop("listeners")+",SASL_PLAINTEXT://"+c.saslAddr)
	if protocols := n.Prop("listener.security.protocol.map"); protocols != "" {
		n.SetProp(t, "listener.security.protocol.map", protocols+",SASL_PLAINTEXT:SASL_PLAINTEXT")
	}
	n.SetProp(t, "sasl.enabled.mechanisms", "SCRAM-SHA-256,SCRAM-SHA-512")
	for _, mechanism := range []string{"scram-sha-256", "scram-sha-512"} {
		n.SetProp(t, "listener.name.sasl_plaintext."+mechanism+".sasl.jaas.config", "org.apache.kafka.common.security.scram.ScramLoginModule required;")
	}
}

func (u user) password() sasl.Mechanism {
	auth := scram.Auth{User: u.name, Pass: testnode.Password(u.name)}
	if u.mechanism == kadm.ScramSha512 {
		return auth.AsSha512Mechanism()
	}
	return auth.AsSha256Mechanism()
}

func (s *session) login(mechanism sasl.Mechanism) *kadm.Client {
	return kadm.NewClient(s.newClient(kgo.SeedBrokers(s.cluster.saslAddr), kgo.SASL(mechanism)))
}

// loginFlags returns the flags with which a tool logs in.
func (s *session) loginFlags(u user) []string {
	return []string{"--bootstrap-server", s.cluster.saslAddr, "--command-config", s.loginFile(u)}
}

func (s *session) loginFile(u user) string {
	file := filepath.Join(s.t.TempDir(), "client.properties")
	text := fmt.Sprintf("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=%s\nsasl.jaas.config=%s\n",
		u.mechanism, testnode.JAAS(u.mechanism.String(), u.name, testnode.Password(u.name)))
	check(s.t, os.WriteFile(file, []byte(text), 0o600))
	return file
}

// writeUser leaves a credential, a quota, a delegation token and ACLs. A prefix allows two topics, and a denial takes one away.
func (s *session) writeUser(u user) {
	t, ctx, principal := s.t, s.t.Context(), "User:"+u.name
	credential := kadm.UpsertSCRAM{User: u.name, Mechanism: u.mechanism, Iterations: 4096, Password: testnode.Password(u.name)}
	altered, err := s.admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{credential})
	check(t, err, altered.Error())
	quotas, err := s.admin.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: &u.name}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1e6}},
	}})
	check(t, err)
	check(t, quotas[0].Err)
	host := "127.0.0.1"
	if s.cluster.hasFormat3() && u == users[1] {
		host = "127.0.0.0/8"
	}
	for _, acl := range []*kadm.ACLBuilder{
		kadm.NewACLs().Allow(principal).Topics("e").ResourcePatternType(kadm.ACLPatternPrefixed).Operations(kadm.OpRead),
		kadm.NewACLs().Deny(principal).DenyHosts(host).Topics("emptied").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpAll),
	} {
		created, err := s.admin.CreateACLs(ctx, acl)
		check(t, err)
		check(t, created[0].Err)
	}
	testnode.Until(t, testnode.Patience, "the broker knows "+u.name, func() error { return s.checkAccess(s.login(u.password())) })
	_, err = s.login(u.password()).CreateDelegationToken(ctx, kadm.CreateDelegationToken{})
	check(t, err)
}

func (s *session) accessState() (f facts) {
	t, ctx := s.t, s.t.Context()
	acls, err := s.admin.DescribeACLs(ctx,
		kadm.NewACLs().AnyResource().ResourcePatternType(kadm.ACLPatternAny).Operations(kadm.OpAny).Allow().AllowHosts().Deny().DenyHosts())
	check(t, err)
	for _, result := range acls {
		check(t, result.Err)
		for _, a := range result.Described {
			f.addf("acl %s %s from %s %s %s %s %s", a.Permission, a.Principal, a.Host, a.Operation, a.Type, a.Pattern, a.Name)
		}
	}
	credentials, err := s.admin.DescribeUserSCRAMs(ctx)
	check(t, err, credentials.Error())
	for name, u := range credentials {
		f.addf("user %s %v", name, u.CredInfos)
	}
	quotas, err := s.admin.DescribeClientQuotas(ctx, false, nil)
	check(t, err)
	for _, q := range quotas {
		f.addf("quota %s %s", q.Entity, q.Values)
	}
	return f
}

func (s *session) tokenState() (f facts) {
	for _, u := range users {
		token := s.token(s.login(u.password()))
		f.addf("token %s owner=%s expiry=%d hmac=%x", token.TokenID, token.Owner.Name, token.ExpiryTimestamp.UnixMilli(), token.HMAC[:8])
	}
	return f
}

func (s *session) token(owner *kadm.Client) kadm.DelegationToken {
	tokens, err := owner.DescribeDelegationTokens(s.t.Context())
	check(s.t, err)
	if len(tokens) != 1 {
		s.t.Fatalf("%d delegation tokens, want 1", len(tokens))
	}
	return tokens[0]
}

// expectAccess checks that the stored passwords and tokens log in, and that the stored ACLs are enforced.
func (s *session) expectAccess() {
	for _, u := range users {
		client := s.login(u.password())
		token := s.token(client)
		auth := scram.Auth{User: token.TokenID, Pass: base64.StdEncoding.EncodeToString(token.HMAC), IsToken: true}
		check(s.t, s.checkAccess(client), s.checkAccess(s.login(auth.AsSha256Mechanism())))
	}
}

func (s *session) checkAccess(client *kadm.Client) error {
	denied := kerr.TopicAuthorizationFailed
	for topic, want := range map[string]error{"events": nil, "emptied": denied, "compacted": denied} {
		_, err := client.ListTopics(s.t.Context(), topic)
		if !errors.Is(err, want) {
			return fmt.Errorf("describing %s: got %w, want %w", topic, err, want)
		}
	}
	return nil
}
