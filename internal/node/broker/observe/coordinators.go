package observe

import (
	"context"

	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/coordinator/group/consumer"
	"weir/internal/node/coordinator/group/streams"
	"weir/internal/node/coordinator/groupruntime"
	"weir/internal/node/coordinator/sharestore"
	"weir/internal/node/metrics"
	"weir/internal/node/replication/partition"
	"weir/internal/node/share"
)

// groupMetrics tells of the groups that this broker coordinates.
func (node *Node) groupMetrics(r *metrics.Registry) {
	r.RegisterGroups(func() metrics.Groups {
		s := node.Groups.Summary(context.Background())
		g := metrics.Groups{
			Partitions: s.Partitions - s.Loading, Loading: s.Loading, Offsets: s.Offsets,
			Empty: s.States[classic.Empty], PreparingRebalance: s.States[classic.PreparingRebalance],
			CompletingRebalance: s.States[classic.CompletingRebalance], Stable: s.States[classic.Stable],
			ConsumerEmpty: s.Consumers[consumer.Empty], ConsumerAssigning: s.Consumers[consumer.Assigning],
			ConsumerReconciling: s.Consumers[consumer.Reconciling], ConsumerStable: s.Consumers[consumer.StableGroup], Bumps: s.Bumps,
			Commits: s.Commits, Expirations: s.Expirations, Deletions: s.Deletions, Rebalances: s.Rebalances,
		}
		g.Streams = streamsMetrics(&s)
		g.Share = metrics.ShareGroups(node.Groups.ShareStats(context.Background()))
		for _, w := range s.Waiting {
			g.Waiting = append(g.Waiting, metrics.WaitingRebalance{Group: w.Group, Members: len(w.Members), For: w.For})
		}
		return g
	})
}

func streamsMetrics(s *groupruntime.Summary) metrics.StreamsGroups {
	return metrics.StreamsGroups{
		Empty: s.Streams[streams.Empty], NotReady: s.Streams[streams.NotReady], Assigning: s.Streams[streams.Assigning],
		Reconciling: s.Streams[streams.Reconciling], Stable: s.Streams[streams.Stable], Rebalances: s.StreamsRebalances,
	}
}

// txnMetrics tells of the transactions that this broker coordinates.
func (node *Node) txnMetrics(r *metrics.Registry) {
	r.RegisterTxns(func() metrics.Txns {
		s := node.Txns.Summary(context.Background())
		t := metrics.Txns{
			Partitions: s.Partitions - s.Loading, Loading: s.Loading, IDs: s.IDs, Open: s.Open, Marking: s.Marking,
			Commits: s.Commits, Aborts: s.Aborts, TimedOut: s.TimedOut, Expired: s.Expired, GivenUp: s.GivenUp,
		}
		now := node.Clock.Now().UnixMilli()
		if s.Oldest != nil {
			t.OldestOpen = now - s.Oldest.StartMs
		}
		node.Replicas.Each(func(r *partition.Replica) {
			if hasLateTransaction(node.Replicas, r, now) {
				t.Late++
			}
		})
		return t
	})
}

func (node *Node) shareStateMetrics(r *metrics.Registry) {
	r.RegisterShareState(sharestore.Topic, func() metrics.ShareState { return metrics.ShareState(node.ShareState.Stats()) })
}

func (node *Node) deliveryMetrics() metrics.ShareDelivery {
	s := node.Delivery.Stats()
	m := metrics.ShareDelivery{
		Sessions: int64(s.Sessions), SessionPartitions: s.SessionPartitions, Evictions: s.Disconnects,
		Accepted: s.Acknowledged[share.Accept], Released: s.Acknowledged[share.Release],
		Rejected: s.Acknowledged[share.Reject], Renewed: s.Acknowledged[share.Renew],
		FailedLoads: s.FailedLoads, FailedWrites: s.FailedWrites, Exhausted: s.Exhausted,
	}
	for _, p := range s.Partitions {
		m.Partitions = append(m.Partitions, metrics.SharePartition{
			Group: p.Group, Topic: p.Topic, Partition: p.Partition, InFlight: p.InFlight, Ranges: int64(p.Ranges), Expired: p.Expired,
			Letters: p.Letters,
		})
	}
	for _, q := range s.Queues {
		m.Queues = append(m.Queues, metrics.DeadLetterQueue(q))
	}
	return m
}
