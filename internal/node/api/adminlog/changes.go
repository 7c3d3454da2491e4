package adminlog

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
)

type describer func(c *changes, req kmsg.Request, res kmsg.Response)

func typed[Q kmsg.Request, R kmsg.Response](describe func(*changes, Q, R)) describer {
	return func(c *changes, req kmsg.Request, res kmsg.Response) { describe(c, req.(Q), res.(R)) }
}

// describers has an entry for each API that makes administrative changes. It is indexed by key, as every request consults it.
var describers = [...]describer{
	kmsg.CreateTopics:              typed(createTopics),
	kmsg.DeleteTopics:              typed(deleteTopics),
	kmsg.CreatePartitions:          typed(createPartitions),
	kmsg.DeleteRecords:             typed(deleteRecords),
	kmsg.ElectLeaders:              typed(electLeaders),
	kmsg.AlterPartitionAssignments: typed(reassign),
	kmsg.AlterReplicaLogDirs:       typed(moveReplicas),
	kmsg.WriteTxnMarkers:           typed(endTransactions),

	kmsg.DeleteGroups:            typed(deleteGroups),
	kmsg.LeaveGroup:              typed(removeMembers),
	kmsg.OffsetCommit:            typed(setOffsets),
	kmsg.OffsetDelete:            typed(deleteOffsets),
	kmsg.AlterShareGroupOffsets:  typed(setShareOffsets),
	kmsg.DeleteShareGroupOffsets: typed(deleteShareOffsets),

	kmsg.AlterConfigs:            typed(replaceConfigs),
	kmsg.IncrementalAlterConfigs: typed(alterConfigs),
	kmsg.UpdateFeatures:          typed(updateFeatures),
	kmsg.UnregisterBroker:        typed(unregisterBroker),
	kmsg.UnregisterController:    typed(unregisterController),
	kmsg.AddRaftVoter:            typed(addVoter),
	kmsg.RemoveRaftVoter:         typed(removeVoter),

	kmsg.CreateACLs:                typed(createACLs),
	kmsg.DeleteACLs:                typed(deleteACLs),
	kmsg.AlterClientQuotas:         typed(alterQuotas),
	kmsg.AlterUserSCRAMCredentials: typed(alterCredentials),
	kmsg.CreateDelegationToken:     typed(createToken),
	kmsg.RenewDelegationToken:      typed(renewToken),
	kmsg.ExpireDelegationToken:     typed(expireToken),
}

// Covers reports whether a request is administrative. Three of the APIs also do the daily work of members and coordinators.
func Covers(req kmsg.Request, clientID string) bool {
	switch q := req.(type) {
	case *kmsg.OffsetCommitRequest:
		return q.Generation < 0 && q.MemberID == "" || q.MemberID == meaning.SeekMember
	case *kmsg.LeaveGroupRequest:
		return slices.ContainsFunc(q.Members, isRemoval)
	case *kmsg.WriteTxnMarkersRequest: // coordinators are broker-N-txn-markers, or in Apache Kafka broker-N-txn-marker-sender
		return !strings.HasPrefix(clientID, "broker-") || !strings.Contains(clientID, "-txn-marker")
	}
	return int(req.Key()) < len(describers) && describers[req.Key()] != nil
}

// change is one line.
type change struct {
	action     string
	attrs      []any
	topic      string
	partitions []string

	unknown   bool // it may or may not have taken effect
	byUser    bool // ordinary clients can make it
	setsLevel bool // it is logged at any level, or it could hide its own line
}

type changes []change

// add appends a change unless its error code says that it was refused, and reports whether it did.
func (c *changes) add(code int16, action string, attrs ...any) bool {
	unknown := code == kerr.RequestTimedOut.Code
	if code != 0 && !unknown {
		return false
	}
	*c = append(*c, change{action: action, attrs: attrs, unknown: unknown})
	return true
}

type partition struct {
	topic string
	id    int32
}

// addPartition is add for a partition and its new value, which may be nil. Neighbours of one topic share a line.
func (c *changes) addPartition(code int16, action string, p partition, value any, attrs ...any) {
	if !c.add(code, action, attrs...) {
		return
	}
	n := len(*c)
	line := &(*c)[n-1]
	if n > 1 {
		if last := &(*c)[n-2]; last.action == action && last.topic == p.topic && last.unknown == line.unknown && slices.Equal(last.attrs, attrs) {
			line, *c = last, (*c)[:n-1]
		}
	}
	text := fmt.Sprint(p.id)
	if value != nil {
		text += fmt.Sprint(":", value)
	}
	line.topic, line.partitions = p.topic, append(line.partitions, text)
}

func valueOr(s *string, null string) string {
	if s == nil {
		return null
	}
	return *s
}
