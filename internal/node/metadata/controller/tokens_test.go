package controller

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/limit"
	"weir/internal/common/security/principal"
)

func TestTokenWithTooManyOrTooLongRenewersIsRefused(t *testing.T) {
	for _, c := range []struct {
		renewers, length int
		want             error
	}{{100, 200, nil}, {101, 1, kerr.InvalidRequest}, {2, 30_000, kerr.InvalidRequest}} {
		e := tokenEnv(14, "s")
		renewer := kmsg.CreateDelegationTokenRequestRenewer{PrincipalType: "User", PrincipalName: strings.Repeat("r", c.length)}
		r := e.core.CreateDelegationToken(e.stepAs(principal.User("alice")), &kmsg.CreateDelegationTokenRequest{
			Renewers: slices.Repeat([]kmsg.CreateDelegationTokenRequestRenewer{renewer}, c.renewers),
		})
		if err := kerr.ErrorForCode(r.Response.(*kmsg.CreateDelegationTokenResponse).ErrorCode); err != c.want || (err == nil) != (len(r.Records) > 0) {
			t.Errorf("%+v: %v, %d records", c, err, len(r.Records))
		}
	}
}

func TestARequesterThatLeaksTokensIsRefusedAlone(t *testing.T) {
	const most = 32 << 10
	e := tokenEnv(14, "s")
	tokens := (*limit.Set)(nil).Register(limit.Spec{Max: most})
	e.core.o.Tokens.Limit = tokens
	var last *kmsg.CreateDelegationTokenResponse
	create := func(name string) bool {
		r := e.core.CreateDelegationToken(e.stepAs(principal.User(name)), &kmsg.CreateDelegationTokenRequest{})
		if r.Err == nil {
			e.apply(r)
			last = r.Response.(*kmsg.CreateDelegationTokenResponse)
		}
		return r.Err == nil
	}
	for i := 0; i < 1000 && create("leaky"); {
		i++
	}
	used := e.img.DelegationTokenBytes()
	if used > most || used < most-1000 || tokens.Status().LastClient != "User:leaky" {
		t.Fatalf("refused at %d bytes: %+v", used, tokens.Status())
	}
	e.apply(e.core.RenewDelegationToken(e.stepAs(principal.User("leaky")), &kmsg.RenewDelegationTokenRequest{HMAC: last.HMAC}))
	if got := e.img.DelegationTokenBytesOf(principal.User("leaky")); got != used {
		t.Errorf("a renewal has changed the use from %d to %d", used, got)
	}
	others := 0
	for others < 1000 && create(strings.Repeat("u", others+1)) {
		others++
	}
	if others == 0 || e.img.DelegationTokenBytes() > 2*most {
		t.Errorf("%d other requesters have raised the use to %d", others, e.img.DelegationTokenBytes())
	}
	e.nowMs += 5000
	if e.apply(e.core.Tick(e.stepAs(principal.Principal{}))); e.img.DelegationTokenBytes() != 0 {
		t.Errorf("expired tokens take %d bytes", e.img.DelegationTokenBytes())
	}
}
