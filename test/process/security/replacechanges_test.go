package security

import (
	"crypto/pbkdf2"
	"crypto/sha512"
	"encoding/base64"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/testnode"
)

// tenant is a user that is added while the cluster runs, with a delegation token.
type tenant struct {
	name  string
	token scramLogin
}

// rotateTenants makes every kind of change through one broker, and checks the effects on all. A new tenant gets a password,
// an ACL, quotas and a token. Earlier ones lose, in turn, their quotas and token, their ACL, and their password.
func (r *replacement) rotateTenants(t *testing.T, entry *testnode.Node) {
	t.Helper()
	var changed []scramLogin
	expect := func(l scramLogin, a access) {
		r.expected[l] = a
		changed = append(changed, l)
	}
	name := fmt.Sprintf("tenant-%d", len(r.tenants))
	r.setPassword(t, entry, name, true)
	r.createACLs(t, entry, topicRule(name, kmsg.ACLOperationAll, probeTopic))
	r.setQuotas(t, entry, name, true)
	added := tenant{name: name, token: r.createToken(t, entry, name)}
	limited := access{write: throttled, read: throttled, create: denied, describeACLs: denied}
	expect(passwordLogin(name), limited)
	expect(added.token, limited)

	count := len(r.tenants)
	if count >= 1 {
		old := r.tenants[count-1]
		r.setQuotas(t, entry, old.name, false)
		r.expireToken(t, entry, old)
		expect(passwordLogin(old.name), access{write: granted, read: granted, create: denied, describeACLs: denied})
		expect(old.token, loginRefused)
	}
	if count >= 2 {
		old := r.tenants[count-2]
		r.deleteACL(t, entry, old.name)
		expect(passwordLogin(old.name), nothingGranted)
	}
	if count >= 3 {
		old := r.tenants[count-3]
		r.setPassword(t, entry, old.name, false)
		expect(passwordLogin(old.name), loginRefused)
	}
	r.tenants = append(r.tenants, added)
	r.checkAccess(t, changed...)
}

type aclRule kmsg.CreateACLsRequestCreation

func topicRule(user string, op kmsg.ACLOperation, name string) aclRule {
	return aclRule{
		ResourceType:        kmsg.ACLResourceTypeTopic,
		ResourceName:        name,
		ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal:           "User:" + user,
		Host:                "*",
		Operation:           op,
		PermissionType:      kmsg.ACLPermissionTypeAllow,
	}
}

func (a aclRule) prefixed() aclRule {
	a.ResourcePatternType = kmsg.ACLResourcePatternTypePrefixed
	return a
}

func (a aclRule) denied() aclRule {
	a.PermissionType = kmsg.ACLPermissionTypeDeny
	return a
}

func (a aclRule) from(host string) aclRule {
	a.Host = host
	return a
}

func (a aclRule) onGroup() aclRule {
	a.ResourceType = kmsg.ACLResourceTypeGroup
	return a
}

func requireNoErrorCode(t *testing.T, entry *testnode.Node, req kmsg.Request, code int16) {
	t.Helper()
	if err := kerr.ErrorForCode(code); err != nil {
		t.Fatalf("%s at node %d (%s): %v", kmsg.NameForKey(req.Key()), entry.ID, entry.System(), err)
	}
}

// sendAs sends a request to one broker, once that broker knows the user.
func (r *replacement) sendAs(t *testing.T, entry *testnode.Node, user string, req kmsg.Request) kmsg.Response {
	t.Helper()
	client := r.connect(t, entry, passwordLogin(user))
	defer client.Close()
	broker := client.SeedBrokers()[0]
	testnode.Until(t, replaceTimeout, user+" logs in", func() error {
		_, err := broker.Request(t.Context(), kmsg.NewPtrApiVersionsRequest())
		return err
	})
	res, err := broker.Request(t.Context(), req)
	if err != nil {
		t.Fatalf("%s at node %d (%s): %v", kmsg.NameForKey(req.Key()), entry.ID, entry.System(), err)
	}
	return res
}

func (r *replacement) sendAsAdmin(t *testing.T, entry *testnode.Node, req kmsg.Request) kmsg.Response {
	t.Helper()
	return r.sendAs(t, entry, testnode.AdminUser, req)
}

func (r *replacement) createACLs(t *testing.T, entry *testnode.Node, rules ...aclRule) {
	t.Helper()
	req := kmsg.NewPtrCreateACLsRequest()
	for _, rule := range rules {
		req.Creations = append(req.Creations, kmsg.CreateACLsRequestCreation(rule))
	}
	for _, result := range r.sendAsAdmin(t, entry, req).(*kmsg.CreateACLsResponse).Results {
		requireNoErrorCode(t, entry, req, result.ErrorCode)
	}
}

func (r *replacement) deleteACL(t *testing.T, entry *testnode.Node, user string) {
	t.Helper()
	req := kmsg.NewPtrDeleteACLsRequest()
	req.Filters = []kmsg.DeleteACLsRequestFilter{{
		ResourceType:        kmsg.ACLResourceTypeAny,
		ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
		Principal:           kmsg.StringPtr("User:" + user),
		Operation:           kmsg.ACLOperationAny,
		PermissionType:      kmsg.ACLPermissionTypeAny,
	}}
	requireNoErrorCode(t, entry, req, r.sendAsAdmin(t, entry, req).(*kmsg.DeleteACLsResponse).Results[0].ErrorCode)
}

// setQuotas sets or removes byte rates that one probe exceeds.
func (r *replacement) setQuotas(t *testing.T, entry *testnode.Node, user string, present bool) {
	t.Helper()
	req := kmsg.NewPtrAlterClientQuotasRequest()
	req.Entries = []kmsg.AlterClientQuotasRequestEntry{{
		Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: &user}},
		Ops: []kmsg.AlterClientQuotasRequestEntryOp{
			{Key: "producer_byte_rate", Value: probeBytes / 20, Remove: !present},
			{Key: "consumer_byte_rate", Value: probeBytes / 20, Remove: !present},
		},
	}}
	requireNoErrorCode(t, entry, req, r.sendAsAdmin(t, entry, req).(*kmsg.AlterClientQuotasResponse).Entries[0].ErrorCode)
}

// setPassword sets or removes a SCRAM-SHA-512 credential.
func (r *replacement) setPassword(t *testing.T, entry *testnode.Node, user string, present bool) {
	t.Helper()
	const mechanism, iterations = 2, 4096
	req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	if present {
		salt := []byte("salt of " + user)
		salted, err := pbkdf2.Key(sha512.New, testnode.Password(user), salt, iterations, sha512.Size)
		if err != nil {
			t.Fatal(err)
		}
		req.Upsertions = []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
			{Name: user, Mechanism: mechanism, Iterations: iterations, Salt: salt, SaltedPassword: salted},
		}
	} else {
		req.Deletions = []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: user, Mechanism: mechanism}}
	}
	requireNoErrorCode(t, entry, req, r.sendAsAdmin(t, entry, req).(*kmsg.AlterUserSCRAMCredentialsResponse).Results[0].ErrorCode)
}

func (r *replacement) createToken(t *testing.T, entry *testnode.Node, owner string) scramLogin {
	t.Helper()
	req := kmsg.NewPtrCreateDelegationTokenRequest()
	req.MaxLifetimeMillis = -1
	res := r.sendAs(t, entry, owner, req).(*kmsg.CreateDelegationTokenResponse)
	requireNoErrorCode(t, entry, req, res.ErrorCode)
	return scramLogin{user: res.TokenID, password: base64.StdEncoding.EncodeToString(res.HMAC), tokenOwner: owner}
}

// expireToken renews the token first, which shows that this controller finds it by the password that another has given out.
func (r *replacement) expireToken(t *testing.T, entry *testnode.Node, owner tenant) {
	t.Helper()
	hmac, err := base64.StdEncoding.DecodeString(owner.token.password)
	if err != nil {
		t.Fatal(err)
	}
	renew := &kmsg.RenewDelegationTokenRequest{HMAC: hmac, RenewTimeMillis: -1}
	requireNoErrorCode(t, entry, renew, r.sendAs(t, entry, owner.name, renew).(*kmsg.RenewDelegationTokenResponse).ErrorCode)
	expire := &kmsg.ExpireDelegationTokenRequest{HMAC: hmac, ExpiryPeriodMillis: -1}
	requireNoErrorCode(t, entry, expire, r.sendAs(t, entry, owner.name, expire).(*kmsg.ExpireDelegationTokenResponse).ErrorCode)
}
