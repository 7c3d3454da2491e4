package security

import (
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/internal/ops/admin"
	"weir/internal/ops/console/pagetest"
	"weir/internal/ops/console/web"
	"weir/weirtest"
)

const typeName = `name="confirm"`

// awaitGone waits until a page no longer holds a text, because brokers learn of changes a little later.
func awaitGone(t *testing.T, c *pagetest.Console, address, text string) {
	t.Helper()
	for end := time.Now().Add(time.Minute); strings.Contains(c.Get(address), text); <-time.After(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("%s still shows %q", address, text)
		}
	}
}

func TestACLChanges(t *testing.T) {
	cluster := weirtest.Start(t, weirtest.Setting("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
		weirtest.Setting("super.users", "User:ANONYMOUS"), weirtest.Setting("allow.everyone.if.no.acl.found", "true"))
	c := pagetest.New(t, cluster.Bootstrap(), Register)
	post := func(path string, pairs ...string) string {
		defaults := []string{"permission", "ALLOW", "principal", "User:<a>", "host", "*", "type", "TOPIC", "pattern", "PREFIXED", "name", "-t", "operation", "READ"}
		return c.Post(path, append(defaults, pairs...)...)
	}
	read := admin.Binding{PermissionType: "ALLOW", Principal: "User:<a>", Host: "*", Operation: "READ", ResourceType: "TOPIC", PatternType: "PREFIXED", Name: "-t"}
	write := read
	write.Operation = "WRITE"

	c.Expect(post(setACLPath, "principal", "User:"), "name is empty")
	c.Expect(post(setACLPath, "type", "GROUP", "operation", "WRITE"), "A group has no operation WRITE")
	c.Expect(post(setACLPath, "operation", "ANY"), "Choose at least one operation")
	c.Expect(post(setACLPath, "host", "localhost"), "matches no client")
	c.Expect(post(setACLPath, "principal", "User:*"), "opens the resource to everyone", typeName)
	c.Expect(post(setACLPath, "type", "CLUSTER", "operation", "ALTER"), "This can lock you out", typeName, "--operation ALTER --cluster")

	add := post(setACLPath)
	c.Expect(add, "first ACL", "--add --allow-principal 'User:<a>' --operation READ --topic=-t --resource-pattern-type prefixed")
	c.Expect(c.Confirm(add, "User:<a>"), "The ACLs were changed.")
	c.Await(aclsPath, aclURL(deleteACLPath, read))
	c.Expect(post(setACLPath), "exist already")

	c.Expect(c.Get(aclURL(setACLPath, read)), `value="User:<a>"`, `value="READ" checked`)
	c.Expect(c.Confirm(post(aclURL(setACLPath, read), "operation", "WRITE"), "User:<a>"), "The ACLs were changed.")
	awaitGone(t, c, aclsPath, "READ")
	if all, err := admin.AllACLs(t.Context(), c.Client); err != nil || !slices.Equal(all, []admin.Binding{write}) {
		t.Fatal(all, err)
	}

	wider := write
	wider.Operation = "ANY"
	c.Expect(c.Post(aclURL(deleteACLPath, wider)), "the ACL no longer exists")
	remove := c.Post(aclURL(deleteACLPath, write))
	c.Expect(remove, "last ACL", typeName, "--remove --force")
	c.Expect(c.Confirm(remove, "User:<a>"), "The ACLs were changed.")
	c.Await(aclsPath, "No ACLs")
}

func TestUserChangesNeverShowThePassword(t *testing.T) {
	const password = "c0rrect-horse"
	c := pagetest.New(t, weirtest.Start(t).Bootstrap(), Register)
	hidden := func(page string, texts ...string) string {
		t.Helper()
		if c.Expect(page, texts...); strings.Contains(page, password) {
			t.Errorf("the page shows the password: %s", page)
		}
		return page
	}
	const both = setUserPath + "?mechanism=SCRAM-SHA-256&mechanism=SCRAM-SHA-512"
	hidden(c.Post(both, "name", "bob", "password", password, "again", password+"x"), "The two passwords differ.")
	hidden(c.Post(both, "name", "bob", "password", password, "again", password, "iterations", "5"), "at least 4,096")
	add := hidden(c.Post(both, "name", "bob", "password", password, "again", password, "iterations", "5000"),
		`--user bob --add-config "SCRAM-SHA-512=[iterations=5000,password=${PASSWORD:?}]"`)
	stale := c.Post(both, "name", "bob", "password", "other", "again", "other")
	hidden(c.Confirm(add, ""), "The password of bob was set.")
	c.Await(usersPath, `SCRAM-SHA-512">5,000 iterations`)
	c.Expect(c.Confirm(stale, ""), "changed since the preview")

	one := hidden(c.Post(setUserPath+"?user=bob", "mechanism", "SCRAM-SHA-256", "password", password, "again", password),
		"old password stops working", "SCRAM-SHA-512 stays valid", typeName)
	hidden(c.Confirm(one, "bob"), "The password of bob was set.")
	c.Await(usersPath, `SCRAM-SHA-256">4,096 iterations`)
	hidden(c.Post(both, "name", "ANONYMOUS", "password", password, "again", password), "This is your own user")

	c.Expect(c.Confirm(c.Post(deleteUserPath+"?user=bob"), "bob"), "User bob was deleted.")
	c.Await(usersPath, "No SCRAM users")
	c.Expect(c.Post(deleteUserPath+"?user=bob"), "There is no SCRAM user bob.")
}

func TestQuotaChanges(t *testing.T) {
	c := pagetest.New(t, weirtest.Start(t).Bootstrap(), Register)
	const key = "producer_byte_rate"
	c.Expect(c.Post(setQuotaPath, "key", key, "value", "1"), "Check your input")
	c.Expect(c.Post(setQuotaPath, "ip", "127.0.0.9", "key", key, "value", "1"), "an IP address has the quota")
	c.Expect(c.Post(setQuotaPath, "user", "a", "key", key, "value", "1.5"), "Check your input") // the cluster refuses
	c.Expect(c.Post(setQuotaPath, "user", "a", "key", key, "value", "NaN"), "takes a number above 0")
	c.Expect(c.Post(setQuotaPath, "user-default", "1", "key", key, "value", "1"), "This limits everyone", typeName)

	add := c.Post(setQuotaPath, "user", "a=b", "client-id-default", "1", "key", key, "value", "10MiB")
	c.Expect(add, "--client-defaults --add-config producer_byte_rate=10485760")
	c.Expect(c.Confirm(add, ""), "The quota was set.")
	q := quota{entity: map[string]*string{"user": new("a=b"), "client-id": nil}, key: key}
	c.Await(quotasPath, q.url(deleteQuotaPath))
	c.Expect(c.Get(q.url(setQuotaPath)), `value="10485760"`)
	c.Expect(c.Confirm(c.Post(q.url(setQuotaPath), "value", "2000"), ""), "The quota was set.")
	c.Await(quotasPath, "2000 bytes per second")
	c.Expect(c.Confirm(c.Post(q.url(deleteQuotaPath)), ""), "The quota was deleted.")
	c.Await(quotasPath, "No quotas")
}

// startWithBob returns a console for a cluster on which bob has a password, an ACL and a quota, and bobby has an ACL.
func startWithBob(t *testing.T) *pagetest.Console {
	cluster := weirtest.Start(t, weirtest.Setting("super.users", "User:ANONYMOUS"),
		weirtest.Setting("allow.everyone.if.no.acl.found", "true"),
		weirtest.Setting("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"))
	c := pagetest.New(t, cluster.Bootstrap(), Register)
	for _, who := range []string{"User:bob", "User:bobby"} {
		add := c.Post(setACLPath, "permission", "ALLOW", "principal", who, "host", "*", "type", "TOPIC",
			"pattern", "LITERAL", "name", "t", "operation", "READ")
		c.Expect(c.Confirm(add, who), "were changed")
		c.Await(aclsPath, who)
	}
	quota := c.Post(setQuotaPath, "user", "bob", "client-id", "till", "key", "request_percentage", "value", "5%")
	c.Expect(c.Confirm(quota, ""), "was set")
	c.Await(quotasPath, "till")
	user := c.Post(setUserPath, "name", "bob", "mechanism", "SCRAM-SHA-512", "password", "p", "again", "p")
	c.Expect(c.Confirm(user, ""), "was set")
	c.Await(usersPath, "4,096")
	return c
}

func TestUserKeepsItsAccessByDefault(t *testing.T) {
	c := startWithBob(t)
	preview := c.Post(deleteUserPath + "?user=bob")
	c.Expect(preview, `formaction="`+deleteUserPath+`?purge=1&user=bob"`)
	c.Expect(c.Confirm(preview, "bob"), "was deleted")
	c.Await(usersPath, "No SCRAM users")
	c.Expect(c.Get(aclsPath), "User:bob<")
	c.Expect(c.Get(quotasPath), "till")
}

func TestUserIsDeletedWithItsAccess(t *testing.T) {
	c := startWithBob(t)
	c.Expect(c.Confirm(c.Post(deleteUserPath+"?user=bob&purge=1"), "bob"), "was deleted", "--purge")
	c.Await(usersPath, "No SCRAM users")
	c.Await(quotasPath, "No quotas")
	awaitGone(t, c, aclsPath, "User:bob<")
	c.Expect(c.Get(aclsPath), "User:bobby")
}

func TestDeletionIsRefusedIfItWouldNowOpenATopic(t *testing.T) {
	c := startWithBob(t)
	stored := func(who string) string {
		return aclURL(deleteACLPath, admin.Binding{
			PermissionType: "ALLOW", Principal: who, Host: "*", Operation: "READ",
			ResourceType: "TOPIC", PatternType: "LITERAL", Name: "t",
		})
	}
	purge, remove := c.Post(deleteUserPath+"?user=bob&purge=1"), c.Post(stored("User:bob"))
	c.Expect(c.Confirm(c.Post(stored("User:bobby")), "User:bobby"), "were changed")
	awaitGone(t, c, aclsPath, "bobby")
	c.Expect(c.Confirm(purge, "bob"), "changed since the preview", "opens it to everyone")
	c.Expect(c.Confirm(remove, "User:bob"), "changed since the preview")
	c.Expect(c.Get(usersPath), "4,096")
	c.Expect(c.Get(aclsPath), "User:bob<")
}

func TestNobodyPurgesTheirOwnUser(t *testing.T) {
	c := pagetest.New(t, weirtest.Start(t).Bootstrap(), Register)
	user := c.Post(setUserPath, "name", "ANONYMOUS", "mechanism", "SCRAM-SHA-512", "password", "p", "again", "p")
	c.Expect(c.Confirm(user, ""), "was set")
	c.Await(usersPath, "4,096")
	c.Expect(c.Post(deleteUserPath+"?user=ANONYMOUS"), "your own user", typeName)
	c.Expect(c.Post(deleteUserPath+"?user=ANONYMOUS&purge=1"), "Check your input", "your own user")
}

func TestPasswordLeavesTheKeptForm(t *testing.T) {
	r := &web.Request{Form: url.Values{"name": {""}, "password": {"p"}, "again": {"p"}}}
	if _, err := planSetUser(r); err == nil || len(r.Form) != 1 {
		t.Errorf("the form keeps %v after %v", r.Form, err)
	}
}
