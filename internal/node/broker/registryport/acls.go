package registryport

import (
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/registry"
	"weir/internal/common/security/acl"
)

// Authorizer decides by the cluster's ACLs. Only Allows logs and counts a denial.
type Authorizer interface {
	Permits(who acl.Subject, op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) bool
	Allows(who acl.Subject, op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) bool
}

// grantedBy lists the operations of which a caller needs one. Serializers read a subject's schemas and settings, so a producer may.
var grantedBy = map[registry.Operation][]kmsg.ACLOperation{
	registry.Describe:       {kmsg.ACLOperationDescribe},
	registry.Read:           {kmsg.ACLOperationRead, kmsg.ACLOperationWrite},
	registry.Write:          {kmsg.ACLOperationWrite},
	registry.Delete:         {kmsg.ACLOperationDelete},
	registry.DescribeConfig: {kmsg.ACLOperationDescribeConfigs, kmsg.ACLOperationDescribe},
	registry.AlterConfig:    {kmsg.ACLOperationAlterConfigs},
}

// caller authorizes one request.
type caller struct {
	authorizer Authorizer
	who        acl.Subject
	denied     atomic.Pointer[denial] // the last one
}

type denial struct {
	op      kmsg.ACLOperation
	subject registry.Subject
}

// AccessOf returns the rights of a client of the broker.
func (p *Port) AccessOf(who acl.Subject) registry.Access {
	if p.o.Authorizer == nil {
		return registry.AllowAll
	}
	return (&caller{authorizer: p.o.Authorizer, who: who}).may
}

// may logs nothing, because it also filters lists.
func (c *caller) may(op registry.Operation, subject registry.Subject) bool {
	kind, name := resourceOf(subject)
	for _, needed := range grantedBy[op] {
		if c.authorizer.Permits(c.who, needed, kind, name) {
			return true
		}
	}
	c.denied.Store(&denial{grantedBy[op][0], subject})
	return false
}

func (c *caller) logDenial() {
	if d := c.denied.Load(); d != nil {
		kind, name := resourceOf(d.subject)
		c.authorizer.Allows(c.who, d.op, kind, name)
	}
}

// resourceOf maps a subject, in any context, to a topic: Kafka's ACLs have no type for subjects.
func resourceOf(subject registry.Subject) (kmsg.ACLResourceType, string) {
	if subject.Name == "" {
		return kmsg.ACLResourceTypeCluster, acl.ClusterName
	}
	return kmsg.ACLResourceTypeTopic, subject.Topic()
}
