package client

import (
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// changeTracker counts the changes that were sent. It names the cluster at the first, so that no command can forget to.
type changeTracker struct {
	sent     atomic.Int64
	env      Command
	consumer bool // its commits and its leaving are part of reading
}

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (a *changeTracker) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if changesCluster(kmsg.Key(key)) && a.sent.Add(1) == 1 && a.env != nil && !a.consumer {
		a.env.AnnounceCluster()
	}
}

// ChangesSent counts the requests that may have changed the cluster, retries included.
func (c *Client) ChangesSent() int64 { return c.changes.sent.Load() }

func changesCluster(key kmsg.Key) bool {
	switch key {
	case kmsg.Produce, kmsg.InitProducerID, kmsg.WriteTxnMarkers, kmsg.DeleteRecords,
		kmsg.CreateTopics, kmsg.DeleteTopics, kmsg.CreatePartitions, kmsg.AlterConfigs, kmsg.IncrementalAlterConfigs,
		kmsg.OffsetCommit, kmsg.OffsetDelete, kmsg.DeleteGroups, kmsg.LeaveGroup, kmsg.AlterShareGroupOffsets, kmsg.DeleteShareGroupOffsets,
		kmsg.CreateACLs, kmsg.DeleteACLs, kmsg.AlterClientQuotas, kmsg.AlterUserSCRAMCredentials,
		kmsg.CreateDelegationToken, kmsg.RenewDelegationToken, kmsg.ExpireDelegationToken,
		kmsg.ElectLeaders, kmsg.AlterPartitionAssignments, kmsg.AlterReplicaLogDirs,
		kmsg.UpdateFeatures, kmsg.UnregisterBroker, kmsg.UnregisterController, kmsg.AddRaftVoter, kmsg.RemoveRaftVoter:
		return true
	default:
		return false
	}
}
