// Package acl holds access control lists and decides requests against them, with the semantics of Kafka's StandardAuthorizer.
//
//	super user                                  allowed
//	a matching DENY                             denied
//	a matching ALLOW                            allowed
//	the resource has ACLs, but none matches     denied
//	the resource has no ACLs                    allow.everyone.if.no.acl.found
//
// An ALLOW of READ, WRITE, DELETE or ALTER includes DESCRIBE, and one of ALTER_CONFIGS includes DESCRIBE_CONFIGS. A DENY includes nothing.
//
// Unlike in Kafka, an ACL for Group:NAME matches every principal whose Groups contain that name.
package acl

import (
	"net/netip"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/uuid"
	"weir/internal/common/security/principal"
)

const (
	// ClusterName is the name of the only resource of type CLUSTER.
	ClusterName = "kafka-cluster"
	// Wildcard stands for every host, every user name, or as a literal pattern for every resource name.
	Wildcard = "*"
)

// Entry is one ACL.
type Entry struct {
	ID           uuid.UUID
	ResourceType kmsg.ACLResourceType
	ResourceName string
	Pattern      kmsg.ACLResourcePatternType
	Principal    string
	Host         string
	Operation    kmsg.ACLOperation
	Permission   kmsg.ACLPermissionType
}

// Subject is who makes a request.
type Subject struct {
	Principal principal.Principal
	Host      netip.Addr
}

// Filter selects ACLs for DescribeAcls and DeleteAcls. A nil text and the value ANY select everything.
type Filter struct {
	ResourceType kmsg.ACLResourceType
	ResourceName *string
	Pattern      kmsg.ACLResourcePatternType
	Principal    *string
	Host         *string
	Operation    kmsg.ACLOperation
	Permission   kmsg.ACLPermissionType
}

// Matches reports whether the filter selects e.
func (f Filter) Matches(e Entry) bool {
	return (f.ResourceType == kmsg.ACLResourceTypeAny || f.ResourceType == e.ResourceType) &&
		(f.Operation == kmsg.ACLOperationAny || f.Operation == e.Operation) &&
		(f.Permission == kmsg.ACLPermissionTypeAny || f.Permission == e.Permission) &&
		(f.Principal == nil || *f.Principal == e.Principal) &&
		(f.Host == nil || *f.Host == e.Host) &&
		f.matchesPattern(e)
}

func (f Filter) matchesPattern(e Entry) bool {
	if f.Pattern == kmsg.ACLResourcePatternTypeMatch {
		return f.ResourceName == nil || e.covers(*f.ResourceName)
	}
	return (f.Pattern == kmsg.ACLResourcePatternTypeAny || f.Pattern == e.Pattern) &&
		(f.ResourceName == nil || *f.ResourceName == e.ResourceName)
}

// covers reports whether the entry's pattern applies to a resource name.
func (e Entry) covers(name string) bool {
	if e.Pattern == kmsg.ACLResourcePatternTypePrefixed {
		return strings.HasPrefix(name, e.ResourceName)
	}
	return e.ResourceName == name || e.ResourceName == Wildcard
}
