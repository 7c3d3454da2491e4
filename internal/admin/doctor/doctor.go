// Package doctor reads a cluster, Weir's or Apache Kafka's, and says in order of danger what is wrong or
// fragile, why, what each cure costs, and the exact command.
//
//	cluster.go    the evidence that it adds to admin.Cluster: plain data
//	collect.go    reads it, as any client can;  watch.go  transactions and voters;  groups.go  consumer groups
//	share.go      share groups;  streams.go  streams groups;  features.go  features that are off
//	findings.go   Finding and Cure; the order of danger
//	nodes.go      checks of brokers, controllers and disks
//	replicas.go   checks of partitions: offline, short of replicas, fragile
//	reassignments.go  reassignments that wait, forgotten throttles, leaders;  work.go  of transactions and groups
//	clocks.go     wall clocks;  statetopics.go  settings of the coordinators' topics
//	commands.go   the commands that cure, ready to paste
//	partition.go  weir doctor partition T-3: who may lead, and what each choice loses
//	safe.go       weir safe-to-stop NODE
//
// A check is a pure function from Cluster to findings. It names the cause, not each symptom: one dead broker is one finding,
// however many partitions suffer.
package doctor

import (
	"context"

	"weir/internal/admin/client"
)

// checks, the most dangerous causes first: findings of equal severity stay in this order.
var checks = []func(*Cluster) []Finding{
	stalledDisks, cutLinks, unequalAccess,
	deadBrokers, silentBrokers, unreachableBrokers, damagedReplicas, damagedRecords,
	leaderless, failedDirs, shortOfInSync, lagging, deadControllers, laggingControllers, fullDisks,
	unequalClocks, doubtedClocks, endangeredState, reachedLimits,
	hangingTransactions, idleGroups, troubledShareGroups, unreadyStreamsGroups,
	singleReplicas, noSpareReplica, weakAcks, uncleanAllowed,
	singleController, evenControllers, orphanThrottles, strayLeaders,
	unfinishedBalancing, emptyBrokers, cordonedBrokers,
	lostRecords, repairedRecords, strayFolders, disabledFeatures,
}

// Options say how a cluster is examined.
type Options struct {
	ConnectFlags string       // how the commands in the findings reach the cluster
	Controllers  bool         // the client is connected to a controller's listener
	Quick        bool         // do not watch groups for their progress
	Status       func(string) // receives what is being read; may be nil
}

// Examine returns what weir doctor finds, the worst first.
func Examine(ctx context.Context, c *client.Client, o Options) ([]Finding, error) {
	cluster, err := Collect(ctx, c, o)
	if err != nil {
		return nil, err
	}
	return Check(cluster), nil
}
