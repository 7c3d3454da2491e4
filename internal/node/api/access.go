package api

import (
	"fmt"
	"math"
	"math/bits"
	"net"
	"net/netip"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/uuid"
	"weir/internal/common/protocol/wire"
	"weir/internal/common/security/acl"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/quorum"
)

// Authorizer decides what clients may do. Many connections call it at once.
type Authorizer interface {
	// Allows decides on what a client has asked for. A denial goes to the audit log.
	Allows(who acl.Subject, op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) bool
	// Permits is Allows without the log: for listings, authorized operations and checks that have a fallback.
	Permits(who acl.Subject, op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) bool
	// PermitsAny reports whether the operation is permitted on some resource of that kind.
	PermitsAny(who acl.Subject, op kmsg.ACLOperation, kind kmsg.ACLResourceType) bool
	// Ready reports false while the ACLs are not loaded, unless who is a super user.
	Ready(who acl.Subject) bool
	// AdmitsEarly reports whether who may send the quorum's requests although Ready is false.
	AdmitsEarly(who acl.Subject) bool
	// Policy returns the settings that apply beside the ACLs.
	Policy() *acl.Policy
}

// Subject returns the client's principal and address. Inside an Envelope they are those of the original client.
func (c *Call) Subject() acl.Subject {
	if c.client != nil {
		return *c.client
	}
	who := acl.Subject{Principal: c.Conn.Principal()}
	if a, ok := c.Conn.RemoteAddr().(*net.TCPAddr); ok {
		who.Host = hostOf(a.IP)
	}
	return who
}

func hostOf(ip []byte) netip.Addr {
	host, _ := netip.AddrFromSlice(ip)
	return host.Unmap()
}

// origin returns the client as an Envelope names it.
func (c *Call) origin() quorum.Origin {
	who := c.Subject()
	if !who.Host.IsValid() { // not a TCP connection
		who.Host = netip.IPv4Unspecified()
	}
	return quorum.Origin{Principal: who.Principal, Host: who.Host.AsSlice(), ClientID: c.Header.ClientID}
}

// allows is Authorizer.Allows for the client. Without an authorizer everything is allowed.
func (c *Call) allows(op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) bool {
	return c.authorizer == nil || c.authorizer.Allows(c.Subject(), op, kind, name)
}

// permits is Authorizer.Permits for the client. Without an authorizer everything is permitted.
func (c *Call) permits(op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) bool {
	return c.authorizer == nil || c.authorizer.Permits(c.Subject(), op, kind, name)
}

func (c *Call) isSuperUser() bool {
	return c.authorizer == nil || c.authorizer.Policy().IsSuperUser(c.Subject().Principal)
}

func (c *Call) permitsCluster(op kmsg.ACLOperation) bool {
	return c.permits(op, kmsg.ACLResourceTypeCluster, acl.ClusterName)
}

// isInDeniedGroup reports whether the client could gain rights where its groups are unknown.
func (c *Call) isInDeniedGroup(images Images) bool {
	groups := c.Subject().Principal.Groups
	return c.authorizer != nil && groups != nil && images.Image().ACLs().DeniesAnyOf(groups)
}

// seesTopic reports whether a listing may show the topic.
func (c *Call) seesTopic(name string) bool {
	return c.permits(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, name)
}

// Denials, with Kafka's texts.
var (
	errTopicDenied   = refuse(kerr.TopicAuthorizationFailed, "Topic authorization failed.")
	errGroupDenied   = refuse(kerr.GroupAuthorizationFailed, "Group authorization failed.")
	errClusterDenied = refuse(kerr.ClusterAuthorizationFailed, "Cluster authorization failed.")
	errTxnDenied     = refuse(kerr.TransactionalIDAuthorizationFailed, "Transactional Id authorization failed.")
)

func unless(allowed bool, denial error) error {
	if allowed {
		return nil
	}
	return denial
}

func (c *Call) checkTopic(op kmsg.ACLOperation, name string) error {
	return unless(c.allows(op, kmsg.ACLResourceTypeTopic, name), errTopicDenied)
}

// checkTopicID refuses an id that img does not know: the handler may see a later image that does.
func (c *Call) checkTopicID(op kmsg.ACLOperation, img *image.Image, id uuid.UUID) error {
	t, ok := img.TopicByID(id)
	if !ok {
		return kerr.UnknownTopicID
	}
	return c.checkTopic(op, t.Name)
}

func (c *Call) checkGroup(op kmsg.ACLOperation, id string) error {
	return unless(c.allows(op, kmsg.ACLResourceTypeGroup, id), errGroupDenied)
}

func (c *Call) checkTxn(op kmsg.ACLOperation, id string) error {
	return unless(c.allows(op, kmsg.ACLResourceTypeTransactionalId, id), errTxnDenied)
}

// checkCluster is for one row of a request.
func (c *Call) checkCluster(op kmsg.ACLOperation) error {
	return unless(c.allows(op, kmsg.ACLResourceTypeCluster, acl.ClusterName), errClusterDenied)
}

// requireCluster is for a whole request: its error names the missing permission.
func (c *Call) requireCluster(op kmsg.ACLOperation) error {
	if c.checkCluster(op) == nil {
		return nil
	}
	return refuse(kerr.ClusterAuthorizationFailed, fmt.Sprintf("Request %s needs %s permission.", wire.Name(c.Header.Key), op))
}

// The operations that apply to each kind of resource, as bits numbered by their codes.
const (
	configOperations int32 = 1<<kmsg.ACLOperationDescribe | 1<<kmsg.ACLOperationDescribeConfigs | 1<<kmsg.ACLOperationAlterConfigs

	groupOperations   = configOperations | 1<<kmsg.ACLOperationRead | 1<<kmsg.ACLOperationDelete
	topicOperations   = groupOperations | 1<<kmsg.ACLOperationWrite | 1<<kmsg.ACLOperationCreate | 1<<kmsg.ACLOperationAlter
	clusterOperations = configOperations | 1<<kmsg.ACLOperationCreate | 1<<kmsg.ACLOperationAlter |
		1<<kmsg.ACLOperationClusterAction | 1<<kmsg.ACLOperationIdempotentWrite

	operationsNotAsked int32 = math.MinInt32
)

// operations returns an authorized-operations field: those of all that the client is permitted.
func (c *Call) operations(asked bool, all int32, kind kmsg.ACLResourceType, name string) int32 {
	if !asked {
		return operationsNotAsked
	}
	for left := uint32(all); left != 0; left &= left - 1 {
		if op := bits.TrailingZeros32(left); !c.permits(kmsg.ACLOperation(op), kind, name) {
			all &^= 1 << op
		}
	}
	return all
}

// operationsOnCluster reports no operations to a client that may not describe the cluster.
func (c *Call) operationsOnCluster(asked bool) int32 {
	if asked && !c.permitsCluster(kmsg.ACLOperationDescribe) { // asking for one's rights is no denied request
		return 0
	}
	return c.operations(asked, clusterOperations, kmsg.ACLResourceTypeCluster, acl.ClusterName)
}
