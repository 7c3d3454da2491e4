package security

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/testnode"
)

// user is a principal with its ACLs, each written as "PERMISSION OPERATION TYPE PATTERN [HOST]".
// A pattern that ends in "+" is a prefix.
type user struct {
	name string
	acls []string
}

// everything returns ACLs for all operations on all resources.
func everything(permission string) []string {
	acls := []string{permission + " all cluster kafka-cluster"}
	for _, kind := range []string{"topic", "group", "transactional_id", "delegation_token", "user"} {
		acls = append(acls, permission+" all "+kind+" *")
	}
	return acls
}

// tableUsers have rights on the resources whose names start with foo, and none on bar, unless they say otherwise.
func tableUsers() []user {
	const topic, group, txn = "allow all topic foo+", "allow all group foo+", "allow all transactional_id foo+"
	users := []user{
		{"none", nil},
		{"allow", everything("allow")},
		{"deny", slices.Concat(everything("allow"), everything("deny"))},
		{testnode.AdminUser, everything("deny")}, // a super user
		{"deny-foo", append(everything("allow"), "deny all topic foo+", "deny all group foo", "deny all transactional_id foo")},
		{"deny-describe", append(everything("allow"), "deny describe topic foo+", "deny describe topic bar+",
			"deny describe group *", "deny describe transactional_id *", "deny describe cluster kafka-cluster")},
		{"hidden", []string{topic, group, txn, "deny describe topic foo+", "deny describe group foo+",
			"deny describe transactional_id foo+"}},
		{"deny-writes", []string{"allow write topic foo+", "deny write topic f+"}},
		{"literal", []string{"allow all topic foo", "allow all group foo", "allow all transactional_id foo"}},
		{"topic-and-group", []string{topic, group}},
		{"topic-and-txn", []string{topic, txn}},
		{"group-and-txn", []string{group, txn}},
		{"consumer", []string{"allow read topic foo+", "allow read group foo+"}},
		{"observer", []string{"allow describe topic foo+", "allow read group foo+", "allow write transactional_id foo+"}},
		{"processor", []string{"allow read topic foo+", "allow write topic foo+", "allow read group foo+",
			"allow write transactional_id foo+"}},
		{"creator", []string{"allow describe topic foo+", "allow create cluster kafka-cluster"}},
		{"cluster-all", []string{"allow all cluster kafka-cluster"}},
		{"token-owner", nil},
		{"token-renewer", nil},
		{"token-describe", []string{"allow describe delegation_token *"}},
		{"user-create_tokens", []string{"allow create_tokens user User:token-owner"}},
		{"user-describe_tokens", []string{"allow describe_tokens user User:token-owner"}},
		{"host-ipv4", []string{topic + " 127.0.0.1"}},
		{"host-other", []string{topic + " 127.0.0.2"}},
		{"host-denied", []string{topic, "deny all topic foo+ 127.0.0.1"}},
		{"host-ipv6", []string{topic + " 0:0:0:0:0:0:0:1"}},
		{"host-no-address", []string{topic + " [::1]", topic + " localhost"}},
		{"host-cidr", []string{topic + " 127.0.0.0/8", topic + " ::/0", topic + " 0:0:0:0:0:0:0:1/128"}},
	}
	for _, r := range []struct{ name, resource, operations string }{
		{"topic", "topic foo+", "read write create delete alter describe describe_configs alter_configs"},
		{"group", "group foo+", "read delete describe describe_configs alter_configs"},
		{"txn", "transactional_id foo+", "write describe"},
		{"cluster", "cluster kafka-cluster", "create delete alter describe cluster_action describe_configs alter_configs idempotent_write"},
	} {
		for op := range strings.FieldsSeq(r.operations) {
			users = append(users, user{r.name + "-" + op, []string{"allow " + op + " " + r.resource}})
		}
	}
	return users
}

// openUsers leave bar and the cluster without any ACL.
func openUsers() []user {
	return []user{
		{"none", nil},
		{"consumer", []string{"allow read topic foo+", "allow read group foo+"}},
		{"deny-foo", []string{"deny all topic foo+", "deny all transactional_id foo+"}},
		{testnode.AdminUser, nil},
	}
}

// createACLs returns the request for the ACLs of the users. In addition, everybody may read the topic "shared".
func createACLs(t *testing.T, users []user) *kmsg.CreateACLsRequest {
	t.Helper()
	req := &kmsg.CreateACLsRequest{Version: 3}
	for _, u := range append(slices.Clone(users), user{"*", []string{"allow read topic shared"}}) {
		for _, text := range u.acls {
			f := append(strings.Fields(text), "*")
			c := kmsg.CreateACLsRequestCreation{Principal: "User:" + u.name, Host: f[4]}
			c.ResourcePatternType = kmsg.ACLResourcePatternTypeLiteral
			var prefixed bool
			if c.ResourceName, prefixed = strings.CutSuffix(f[3], "+"); prefixed {
				c.ResourcePatternType = kmsg.ACLResourcePatternTypePrefixed
			}
			for _, err := range []error{
				c.PermissionType.UnmarshalText([]byte(f[0])),
				c.Operation.UnmarshalText([]byte(f[1])),
				c.ResourceType.UnmarshalText([]byte(f[2])),
			} {
				if err != nil {
					t.Fatalf("ACL %q: %v", text, err)
				}
			}
			req.Creations = append(req.Creations, c)
		}
	}
	return req
}
