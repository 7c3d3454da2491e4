package controller

import (
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/security/principal"
)

// The responses that Apache Kafka gives are pinned in test/process/wire. These tests cover what a single node at the latest level cannot show.

func tokenEnv(metadata int16, secret string) *env {
	e := newEnv(metadata, false)
	e.o.Tokens = TokenOptions{Secret: secret, MaxLifetimeMs: 10_000, ExpiryMs: 1000, CheckIntervalMs: 100, Random: e.dice}
	e.core = New(e.o)
	e.apply(e.core.Activate(e.step()))
	return e
}

func (e *env) stepAs(who principal.Principal) Step {
	s := e.step()
	s.Principal, s.WallMs = who, e.nowMs+5_000_000
	return s
}

func TestTokenRequestsThatAreRefused(t *testing.T) {
	alice := principal.User("alice")
	for _, c := range []struct {
		metadata int16
		secret   string
		who      principal.Principal
		want     *kerr.Error
	}{
		{14, "", alice, kerr.DelegationTokenAuthDisabled},
		{13, "s", alice, kerr.UnsupportedVersion},
		{14, "s", principal.Principal{}, kerr.DelegationTokenRequestNotAllowed},
		{14, "s", principal.Anonymous(), kerr.DelegationTokenRequestNotAllowed},
		{14, "s", principal.Principal{Type: "User", Name: "alice", Token: true}, kerr.DelegationTokenRequestNotAllowed},
	} {
		e := tokenEnv(c.metadata, c.secret)
		for _, r := range []Result{
			e.core.CreateDelegationToken(e.stepAs(c.who), &kmsg.CreateDelegationTokenRequest{}),
			e.core.RenewDelegationToken(e.stepAs(c.who), &kmsg.RenewDelegationTokenRequest{}),
			e.core.ExpireDelegationToken(e.stepAs(c.who), &kmsg.ExpireDelegationTokenRequest{}),
		} {
			if r.Err == nil || r.Err.Code != c.want.Code || len(r.Records) > 0 {
				t.Errorf("%+v: %+v", c, r)
			}
		}
	}
}

func TestTokenSurvivesFailoverAndIsRemovedWhenExpired(t *testing.T) {
	e, alice := tokenEnv(14, "s"), principal.User("alice")
	created := e.core.CreateDelegationToken(e.stepAs(alice), &kmsg.CreateDelegationTokenRequest{})
	e.apply(created)
	token := created.Response.(*kmsg.CreateDelegationTokenResponse)
	e.core = New(e.o)
	e.apply(e.core.Activate(e.step()))
	e.nowMs += 500
	e.apply(e.core.RenewDelegationToken(e.stepAs(alice), &kmsg.RenewDelegationTokenRequest{HMAC: token.HMAC}))
	renewedMs := e.nowMs
	for exists := true; exists && e.nowMs < renewedMs+5000; _, exists = e.img.DelegationToken(token.TokenID) {
		e.nowMs = max(e.nowMs, e.core.NextTick())
		e.apply(e.core.Tick(e.stepAs(principal.Principal{})))
	}
	if got := e.nowMs - renewedMs; got != 1100 {
		t.Errorf("removed %d ms after its renewal, want the first check after 1000 ms", got)
	}
}

func TestScramNeedsItsMetadataVersion(t *testing.T) {
	req := &kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
		{Name: "a", Mechanism: 1, Iterations: 4096, SaltedPassword: []byte("p")},
	}}
	for metadata, want := range map[int16]int{10: 0, 11: 1} {
		e := tokenEnv(metadata, "")
		if r := e.core.AlterUserScramCredentials(e.step(), req); len(r.Records) != want {
			t.Errorf("level %d: %+v", metadata, r.Response)
		}
	}
}

func TestManyACLs(t *testing.T) {
	e := tokenEnv(30, "")
	create, exact, broad := &kmsg.CreateACLsRequest{}, &kmsg.DeleteACLsRequest{}, &kmsg.DeleteACLsRequest{}
	for i := range maxRecordsPerRequest {
		name := "t" + strconv.Itoa(i)
		create.Creations = append(create.Creations, kmsg.CreateACLsRequestCreation{
			ResourceType: 2, ResourceName: name, ResourcePatternType: 3, Principal: "User:a", Host: "*", Operation: 3, PermissionType: 3,
		})
		f := kmsg.DeleteACLsRequestFilter{ResourceType: 1, ResourceName: &name, ResourcePatternType: 1, Operation: 1, PermissionType: 1}
		exact.Filters = append(exact.Filters, f, f)
		f.ResourceName = nil
		broad.Filters = append(broad.Filters, f)
	}
	if e.apply(e.core.CreateACLs(e.step(), create)); e.img.ACLs().Len() != maxRecordsPerRequest {
		t.Fatalf("%d ACLs", e.img.ACLs().Len())
	}
	if r := e.core.CreateACLs(e.step(), create); len(r.Records) > 0 {
		t.Errorf("%d records for ACLs that exist", len(r.Records))
	}
	if r := e.core.DeleteACLs(e.step(), broad); r.Err == nil || len(r.Records) > 0 {
		t.Errorf("every filter matches every ACL: %v, %d records", r.Err, len(r.Records))
	}
	// Kafka's nodes stop at a second removal of one ACL.
	if r := e.core.DeleteACLs(e.step(), exact); len(r.Records) != maxRecordsPerRequest {
		t.Errorf("two filters for each ACL: %v, %d records", r.Err, len(r.Records))
	}
}
