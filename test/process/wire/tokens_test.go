package wire

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha512"
	"encoding/base64"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

func tokenCases() []testCase {
	return []testCase{
		{name: "token-lifetimes", run: tokenLifetimes},
		{name: "token-principals", run: tokenPrincipals},
		{name: "token-not-allowed", run: tokenLogin},
	}
}

type token = kmsg.CreateDelegationTokenResponse

func createToken(maxLifetimeMs int64, owner string, renewers ...string) *kmsg.CreateDelegationTokenRequest {
	req := &kmsg.CreateDelegationTokenRequest{MaxLifetimeMillis: maxLifetimeMs}
	if kind, name, ok := strings.Cut(owner, ":"); ok {
		req.OwnerPrincipalType, req.OwnerPrincipalName = &kind, &name
	}
	for _, r := range renewers {
		kind, name, _ := strings.Cut(r, ":")
		req.Renewers = append(req.Renewers, kmsg.CreateDelegationTokenRequestRenewer{PrincipalType: kind, PrincipalName: name})
	}
	return req
}

func describeTokens(owners ...string) *kmsg.DescribeDelegationTokenRequest {
	req := &kmsg.DescribeDelegationTokenRequest{Owners: []kmsg.DescribeDelegationTokenRequestOwner{}}
	if owners == nil {
		req.Owners = nil
	}
	for _, o := range owners {
		kind, name, _ := strings.Cut(o, ":")
		req.Owners = append(req.Owners, kmsg.DescribeDelegationTokenRequestOwner{PrincipalType: kind, PrincipalName: name})
	}
	return req
}

// when writes a time from now, to the nearest five minutes: a slow run must give the same text.
func when(ms int64) string {
	if ms <= 0 {
		return fmt.Sprint(ms)
	}
	return fmt.Sprintf("now%+dm", time.Until(time.UnixMilli(ms)).Round(5*time.Minute)/time.Minute)
}

func (s *session) tokenName(id string, mac []byte) string {
	if id == "" && len(mac) == 0 {
		return "no token"
	}
	want := hmac.New(sha512.New, []byte(tokenSecret))
	want.Write([]byte(id))
	return fmt.Sprintf("%s of %d characters, HMAC correct=%t", s.names.of("token", id), len(id), bytes.Equal(mac, want.Sum(nil)))
}

func (s *session) newToken(what string, req *kmsg.CreateDelegationTokenRequest, version int16) *token {
	s.Helper()
	t := s.ask(req, version).(*token)
	s.note("> create v%d, %s: %d\n  %s owner=%s:%s requester=%s:%s issued=%s expires=%s max=%s", version, what, t.ErrorCode,
		s.tokenName(t.TokenID, t.HMAC), t.PrincipalType, t.PrincipalName, t.TokenRequesterPrincipalType, t.TokenRequesterPrincipalName,
		when(t.IssueTimestamp), when(t.ExpiryTimestamp), when(t.MaxTimestamp))
	s.awaitApplied()
	return t
}

func (s *session) renewToken(what string, t *token, periodMs int64) {
	s.Helper()
	res := s.ask(&kmsg.RenewDelegationTokenRequest{HMAC: t.HMAC, RenewTimeMillis: periodMs}, 2).(*kmsg.RenewDelegationTokenResponse)
	s.note("> renew by %d, %s: %d expires=%s", periodMs, what, res.ErrorCode, when(res.ExpiryTimestamp))
	s.awaitApplied()
}

func (s *session) expireToken(what string, t *token, periodMs int64) {
	s.Helper()
	res := s.ask(&kmsg.ExpireDelegationTokenRequest{HMAC: t.HMAC, ExpiryPeriodMillis: periodMs}, 2).(*kmsg.ExpireDelegationTokenResponse)
	s.note("> expire in %d, %s: %d expires=%s", periodMs, what, res.ErrorCode, when(res.ExpiryTimestamp))
	s.awaitApplied()
}

func (s *session) listTokens(what string, req *kmsg.DescribeDelegationTokenRequest, version int16) {
	s.Helper()
	res := s.ask(req, version).(*kmsg.DescribeDelegationTokenResponse)
	var lines []string
	for _, t := range res.TokenDetails {
		var renewers []string
		for _, r := range t.Renewers {
			renewers = append(renewers, r.PrincipalType+":"+r.PrincipalName)
		}
		lines = append(lines, fmt.Sprintf("\n  %s owner=%s:%s requester=%s:%s renewers=%v issued=%s expires=%s max=%s",
			s.tokenName(t.TokenID, t.HMAC), t.PrincipalType, t.PrincipalName, t.TokenRequesterPrincipalType, t.TokenRequesterPrincipalName,
			renewers, when(t.IssueTimestamp), when(t.ExpiryTimestamp), when(t.MaxTimestamp)))
	}
	slices.Sort(lines)
	s.note("> describe v%d, %s: %d%s", version, what, res.ErrorCode, strings.Join(lines, ""))
}

func (s *session) clearTokens() {
	for _, t := range s.login("admin").ask(describeTokens(), 3).(*kmsg.DescribeDelegationTokenResponse).TokenDetails {
		s.login(t.PrincipalName).ask(&kmsg.ExpireDelegationTokenRequest{HMAC: t.HMAC, ExpiryPeriodMillis: -1}, 2)
	}
	s.login("admin").clearACLs()
	s.listTokens("at the end", describeTokens(), 3)
}

func tokenLifetimes(s *session) {
	defer s.clearTokens()
	const minute = 60_000
	t := s.login("alice").newToken("the default lifetime", createToken(-1, ""), 3)
	s.newToken("lifetime 0", createToken(0, ""), 2)
	s.newToken("a short lifetime", createToken(10*minute, ""), 1)
	s.newToken("too long", createToken(math.MaxInt64, ""), 3)
	for _, period := range []int64{5 * minute, -1, 0, 120 * minute, math.MaxInt64} {
		s.renewToken("by its owner", t, period)
	}
	for _, period := range []int64{5 * minute, 120 * minute, math.MaxInt64} {
		s.expireToken("by its owner", t, period)
	}
	s.listTokens("all", describeTokens(), 3)
	s.expireToken("now", t, 0)
	time.Sleep(5 * time.Millisecond) // the token is valid through its last millisecond
	s.listTokens("with an expired one", describeTokens(), 1)
	s.renewToken("expired", t, minute)
	s.expireToken("expired", t, minute)
	s.login("bob").renewToken("expired and another's", t, minute)
	s.expireToken("expired and another's", t, minute)
	s.login("alice").expireToken("expired", t, -1)
	s.renewToken("removed", t, minute)
	s.expireToken("removed", t, -1)
	s.renewToken("no HMAC", &token{}, minute)
}

func tokenPrincipals(s *session) {
	defer s.clearTokens()
	grant := func(acl string) {
		s.login("admin").ask(createACLs(acl), 3)
		s.awaitApplied()
	}
	own := s.login("alice").newToken("with renewers", createToken(-1, "", "User:bob", "User:x", "User:bob"), 3)
	s.newToken("a renewer of another type", createToken(-1, "", "Group:g"), 3)
	s.newToken("for herself", createToken(-1, "User:alice"), 3)
	s.newToken("an empty owner", createToken(-1, "User:"), 3)
	s.newToken("for another", createToken(-1, "User:carol"), 3)
	s.newToken("for another, with a bad renewer", createToken(-1, "User:carol", "Group:g"), 3)
	grant("7 3 User:carol User:alice * 13 3")
	other := s.login("alice").newToken("for another, allowed", createToken(-1, "User:carol"), 3)
	s.login("admin").newToken("an owner of another type", createToken(-1, "Group:admin", "User:admin"), 3)
	for _, user := range []string{"alice", "bob", "carol", "dave", "admin"} {
		s.login(user).listTokens("as "+user, describeTokens(), 3)
		s.renewToken("alice's as "+user, own, -1)
		s.renewToken("carol's as "+user, other, -1)
		s.expireToken("carol's as "+user, other, 600_000)
	}
	s.listTokens("no owners", describeTokens([]string{}...), 3)
	for _, owner := range []string{"User:alice", "User:bob", "User:carol", "User:dave"} {
		s.listTokens("of "+owner, describeTokens(owner), 3)
	}
	grant("6 3 " + own.TokenID + " User:dave * 8 3")
	s.login("dave").listTokens("with DESCRIBE on a token", describeTokens(), 3)
	grant("7 3 User:carol User:dave * 14 3")
	s.login("dave").listTokens("and DESCRIBE_TOKENS on carol", describeTokens(), 3)
}

func tokenLogin(s *session) {
	defer s.clearTokens()
	tokensNotAllowed(s)
	t := s.login("alice").newToken("to log in with", createToken(-1, ""), 3)
	auth := scram.Auth{User: t.TokenID, Pass: base64.StdEncoding.EncodeToString(t.HMAC), IsToken: true}
	exchange, message, err := auth.AsSha256Mechanism().Authenticate(s.Context(), "")
	s.handshake("SCRAM-SHA-256")
	for done := false; !done && err == nil; {
		done, message, err = exchange.Challenge(s.authenticate(message))
	}
	if err != nil {
		s.Fatal(err)
	}
	s.tokenRequests("logged in with a token", t)
}

// tokensNotAllowed: clients that have not authenticated get no tokens.
func tokensNotAllowed(s *session) {
	s.tokenRequests("plaintext", &token{HMAC: []byte("x")})
	s.c = s.dialTo(s.node.ctl)
	s.newToken("plaintext on the controller", createToken(-1, ""), 3)
}

func (s *session) tokenRequests(what string, t *token) {
	s.newToken(what, createToken(-1, ""), 3)
	s.newToken(what+", for another", createToken(-1, "User:carol"), 3)
	s.renewToken(what, t, -1)
	s.expireToken(what, t, -1)
	s.listTokens(what, describeTokens(), 3)
}
