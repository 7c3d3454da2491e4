package client

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Right is an operation on the cluster, a topic or a group.
type Right struct {
	Operation kmsg.ACLOperation
	Kind      kmsg.ACLResourceType
	Name      string // empty for the cluster
}

// OnCluster returns the right to an operation on the cluster.
func OnCluster(operation kmsg.ACLOperation) Right {
	return Right{Operation: operation, Kind: kmsg.ACLResourceTypeCluster}
}

// OnTopic returns the right to an operation on a topic.
func OnTopic(operation kmsg.ACLOperation, topic string) Right {
	return Right{Operation: operation, Kind: kmsg.ACLResourceTypeTopic, Name: topic}
}

func (r Right) String() string {
	if r.Kind == kmsg.ACLResourceTypeCluster {
		return r.Operation.String() + " on the cluster"
	}
	return r.Operation.String() + " on " + strings.ToLower(r.Kind.String()) + " " + r.Name
}

// Denial returns the error that a broker gives a client without the right.
func (r Right) Denial() *kerr.Error {
	switch r.Kind {
	case kmsg.ACLResourceTypeTopic:
		return kerr.TopicAuthorizationFailed
	case kmsg.ACLResourceTypeGroup:
		return kerr.GroupAuthorizationFailed
	}
	return kerr.ClusterAuthorizationFailed
}
