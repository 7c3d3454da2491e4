package shell

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/ops/cli"
)

// listener and feature are the parts that brokers and controllers register alike.
type listener struct {
	name, host string
	port       uint16
	protocol   int16
}

type feature struct {
	name     string
	min, max int16
}

func listenersText(list []listener) string {
	slices.SortFunc(list, func(a, b listener) int { return strings.Compare(a.name, b.name) })
	var parts []string
	for _, l := range list {
		protocol := fmt.Sprint(l.protocol)
		if names := []string{"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"}; l.protocol >= 0 && int(l.protocol) < len(names) {
			protocol = names[l.protocol]
		}
		parts = append(parts, fmt.Sprintf("Endpoint(listenerName='%s', securityProtocol=%s, host='%s', port=%d)", l.name, protocol, l.host, l.port))
	}
	return joined(parts)
}

func featuresText(list []feature) string {
	slices.SortFunc(list, func(a, b feature) int { return strings.Compare(a.name, b.name) })
	var parts []string
	for _, f := range list {
		parts = append(parts, fmt.Sprintf("%s: %d-%d", f.name, f.min, f.max))
	}
	return "{" + strings.Join(parts, ", ") + "}"
}

func joined[T any](list []T) string { return "[" + cli.Join(list, ", ") + "]" }

func brokerText(r *records.RegisterBrokerRecord) string {
	var listeners []listener
	for _, e := range r.EndPoints {
		listeners = append(listeners, listener{e.Name, e.Host, e.Port, e.SecurityProtocol})
	}
	var features []feature
	for _, f := range r.Features {
		features = append(features, feature{f.Name, f.MinSupportedVersion, f.MaxSupportedVersion})
	}
	rack, cordoned := "Optional.empty", "null"
	if r.Rack != nil {
		rack = "Optional[" + *r.Rack + "]"
	}
	if r.CordonedLogDirs != nil {
		cordoned = sorted(r.CordonedLogDirs)
	}
	return fmt.Sprintf("BrokerRegistration(id=%d, epoch=%d, incarnationId=%s, listeners=%s, supportedFeatures=%s, rack=%s, fenced=%t, "+
		"inControlledShutdown=%t, isMigratingZkBroker=%t, directories=%s, cordonedDirectories=%s)", r.BrokerID, r.BrokerEpoch, r.IncarnationID,
		listenersText(listeners), featuresText(features), rack, r.Fenced, r.InControlledShutdown, r.IsMigratingZkBroker, sorted(r.LogDirs), cordoned)
}

func sorted(dirs []uuid.UUID) string {
	dirs = slices.Clone(dirs)
	slices.SortFunc(dirs, func(a, b uuid.UUID) int { return slices.Compare(a[:], b[:]) })
	return joined(dirs)
}

func controllerText(r *records.RegisterControllerRecord) string {
	var listeners []listener
	for _, e := range r.EndPoints {
		listeners = append(listeners, listener{e.Name, e.Host, e.Port, e.SecurityProtocol})
	}
	var features []feature
	for _, f := range r.Features {
		features = append(features, feature{f.Name, f.MinSupportedVersion, f.MaxSupportedVersion})
	}
	return fmt.Sprintf("ControllerRegistration(id=%d, incarnationId=%s, zkMigrationReady=%t, listeners=%s, supportedFeatures=%s)",
		r.ControllerID, r.IncarnationID, r.ZkMigrationReady, listenersText(listeners), featuresText(features))
}

func partitionText(r *records.PartitionRecord) string {
	recovery := "RECOVERED"
	if r.LeaderRecoveryState == 1 {
		recovery = "RECOVERING"
	}
	dirs := r.Directories
	if len(dirs) == 0 { // written before directories had ids
		dirs = slices.Repeat([]uuid.UUID{uuid.DirMigrating}, len(r.Replicas))
	}
	return fmt.Sprintf("PartitionRegistration(replicas=%s, directories=%s, isr=%s, removingReplicas=%s, addingReplicas=%s, elr=%s, lastKnownElr=%s, "+
		"leader=%d, leaderRecoveryState=%s, leaderEpoch=%d, partitionEpoch=%d)", joined(r.Replicas), joined(dirs), joined(r.ISR),
		joined(r.RemovingReplicas), joined(r.AddingReplicas), joined(r.EligibleLeaderReplicas), joined(r.LastKnownELR), r.Leader, recovery, r.LeaderEpoch, r.PartitionEpoch)
}

func aclText(r *records.AccessControlEntryRecord) string {
	return fmt.Sprintf("StandardAcl[resourceType=%s, resourceName=%s, patternType=%s, principal=%s, host=%s, operation=%s, permissionType=%s]",
		kmsg.ACLResourceType(r.ResourceType), r.ResourceName, kmsg.ACLResourcePatternType(r.PatternType), r.Principal, r.Host,
		kmsg.ACLOperation(r.Operation), kmsg.ACLPermissionType(r.PermissionType))
}

// tokenText has its brackets where Apache Kafka's shell has them.
func tokenText(r *records.DelegationTokenRecord) string {
	return fmt.Sprintf("DelegationTokenDatatokenId=%s(owner=%s(tokenRequester=%s(renewers=%s, issueTimestamp=%d, maxTimestamp=%d), expiryTimestamp=%d",
		r.TokenID, r.Owner, r.Requester, strings.Join(r.Renewers, " "), r.IssueTimestamp, r.MaxTimestamp, r.ExpirationTimestamp)
}

// instant writes a time as Java does: no more digits than needed.
func instant(ms int64) string {
	t := time.UnixMilli(ms).UTC()
	switch {
	case ms%1000 != 0:
		return t.Format("2006-01-02T15:04:05.000Z")
	case t.Second() != 0:
		return t.Format("2006-01-02T15:04:05Z")
	}
	return t.Format("2006-01-02T15:04Z")
}
