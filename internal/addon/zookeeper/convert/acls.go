package convert

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/security/acl"
	"weir/internal/common/security/principal"
	"weir/internal/node/metadata/image"
)

// refuseACL stops the conversion. Without a deny, or even without the last allow of a resource, more may be permitted.
func (c *converter) refuseACL(path, why string) {
	c.report(Blocker, "ACLs that cannot be carried over", path+": "+why, "correct or remove each; leaving one out could grant access")
}

func (c *converter) convertACLs() {
	if c.export.WithoutACLs {
		if class := c.export.Settings["authorizer.class.name"]; class != "" {
			c.report(Blocker, "the ACLs are enforced", "authorizer.class.name is set", "they cannot be left out")
		} else {
			c.report(Advice, "the ACLs are left out", "--without-acls", "every client may do everything, as before")
		}
		return
	}
	literal, extended := c.root.find("kafka-acl"), c.root.find("kafka-acl-extended")
	count := c.convertPattern(literal, "/kafka-acl", kmsg.ACLResourcePatternTypeLiteral) +
		c.convertPattern(extended.find("prefixed"), "/kafka-acl-extended/prefixed", kmsg.ACLResourcePatternTypePrefixed)
	if count == 0 {
		return
	}
	const title = "ACLs allow more than in older releases"
	if extended == nil {
		c.report(Advice, title, "before Kafka 2.0", "Create or All on a topic now allows creating it, and Describe on a group allows listing it")
	}
	if c.root.find("feature") == nil { // brokers create it from 2.7 on
		c.report(Advice, title, "before Kafka 2.8", "Write on a topic now includes IdempotentWrite")
	}
}

func (c *converter) convertPattern(parent *Node, path string, pattern kmsg.ACLResourcePatternType) (count int) {
	types := map[string]kmsg.ACLResourceType{
		"Topic": kmsg.ACLResourceTypeTopic, "Group": kmsg.ACLResourceTypeGroup, "Cluster": kmsg.ACLResourceTypeCluster,
		"TransactionalId": kmsg.ACLResourceTypeTransactionalId, "DelegationToken": kmsg.ACLResourceTypeDelegationToken,
		"User": kmsg.ACLResourceTypeUser,
	}
	for typeName, resources := range parent.all() {
		for name, n := range resources.all() {
			path := path + "/" + typeName + "/" + name
			switch kind, known := types[typeName]; {
			case !known:
				c.refuseACL(path, "Apache Kafka has no such resource type")
			case len(name) > maxText || !utf8.ValidString(name):
				c.refuseACL(path, "the name is too long, or not UTF-8")
			case !n.isEmpty():
				count += c.convertResource(acl.Entry{ResourceType: kind, ResourceName: name, Pattern: pattern}, path, n.Data)
			}
		}
	}
	return count
}

func (c *converter) convertResource(resource acl.Entry, path string, data []byte) (count int) {
	if !json.Valid(data) { // before 1.0.1 Kafka did not escape the backslashes in a certificate's name; later releases read it so
		data = bytes.ReplaceAll(data, []byte(`\`), []byte(`\\`))
	}
	o := parseVersioned(data, 1)
	list := required[[]json.RawMessage](o, "acls")
	if err := o.finishStrictly(); err != nil {
		c.refuseACL(path, err.Error())
		return 0
	}
	for i, raw := range list {
		e, err := parseACL(resource, raw)
		if err != nil {
			c.refuseACL(path, fmt.Sprintf("ACL %d: %v", i+1, err))
			continue
		}
		if acl.IsRange(e.Host) {
			c.report(Risk, "ACLs for CIDR ranges", path+": "+e.Host, "they match nobody, as before, but take effect with metadata.version 4.4-IV1")
		}
		// An entry that is listed twice gets the same id, and so is stored once.
		e.ID = c.deriveID("acl", path, e.Principal, e.Host, fmt.Sprint(int8(e.Operation), int8(e.Permission)))
		c.emit(image.ACLRecord(e))
	}
	return len(list)
}

func parseACL(e acl.Entry, data []byte) (acl.Entry, error) {
	o := parseObject(data)
	e.Principal, e.Host = o.text("principal"), o.text("host")
	if _, ok := principal.Parse(e.Principal); !ok {
		o.fail("the principal %q has no type", e.Principal)
	}
	operation, permission := o.text("operation"), o.text("permissionType")
	if e.Operation = parseOperation(operation); e.Operation == kmsg.ACLOperationUnknown {
		o.fail("the operation %q is unknown", operation)
	}
	switch strings.ToLower(permission) {
	case "allow":
		e.Permission = kmsg.ACLPermissionTypeAllow
	case "deny":
		e.Permission = kmsg.ACLPermissionTypeDeny
	default:
		o.fail("the permission %q is unknown", permission)
	}
	return e, o.finishStrictly()
}

func parseOperation(name string) kmsg.ACLOperation {
	// In the order of their codes.
	names := [...]string{
		"All", "Read", "Write", "Create", "Delete", "Alter", "Describe", "ClusterAction", "DescribeConfigs", "AlterConfigs",
		"IdempotentWrite", "CreateTokens", "DescribeTokens",
	}
	for i, known := range names {
		if strings.EqualFold(name, known) {
			return kmsg.ACLOperationAll + kmsg.ACLOperation(i)
		}
	}
	return kmsg.ACLOperationUnknown
}
