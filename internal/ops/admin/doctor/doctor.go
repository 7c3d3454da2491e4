// Package doctor reads a cluster, Weir's or Apache Kafka's, and says in order of danger what is wrong or
// fragile, why, what each cure costs, and the exact command.
//
//	cluster.go    the evidence that it adds to admin.Cluster: plain data
//	collect.go    reads it, as any client can;  readsettings.go, watch.go, groups.go, logs.go  read parts of it
//	changes.go    topics that come or go meanwhile;  seeds.go  bootstrap servers of other clusters
//	findings.go   Finding and Cure; the order of danger
//	verdict.go    merges effects into their causes, orders the fixes, and says what is unhealthy
//	brokers.go, unlisted.go, nodes.go, addresses.go, votes.go, clocks.go, obstacles.go    checks of brokers, controllers and disks
//	disks.go      disks that are short of space;  readgrowth.go, growth.go  who fills them;  shrink.go  what to delete
//	drains.go     slow brokers and drained ones, with their lag
//	readconnections.go, connections.go    the new connections that a failover would need
//	replicas.go, durability.go, flushing.go, reassignments.go, damage.go, rack*.go    checks of partitions
//	membership.go, progress.go, positions.go, share.go, streams.go    checks of groups: who reads, how fast, and what may be missed
//	measure.go    reads the first unread records of the groups that those checks may name
//	coordinators.go, statetopics.go, transactions.go, settings.go, features.go, tiering.go, mirrors.go, schemas.go    other checks
//	spread.go, retention.go    how writes and work are spread, and records that outlast their retention
//	tinylimits.go  limits that keep next to nothing;  lostsettings.go  removed settings that kept records
//	restores.go   restored topics whose retention is still off
//	inforce.go, listeners.go    lines of files that are not in force, and nodes that differ
//	notices.go    events that brokers report;  grouprules.go, recordrules.go, clientrules.go  what each kind means
//	errorrules.go  errors that one client or transactional id keeps getting
//	loops.go      clients that waste the brokers' time
//	partitionmemory.go  nodes whose memory fills with partitions, and who creates those
//	readleaks.go, leaks.go    applications that leave groups, producer ids or transactional ids behind
//	libraries.go  the timeouts that connected clients need for a quick failover
//	commands.go   the commands that cure, ready to paste
//	partition.go  weir doctor partition T-3: who may lead, and what each choice loses
//	safe.go       weir safe-to-stop NODE
//
// A check is a pure function from Cluster to findings. It names the cause, not each symptom: one dead broker is one finding,
// however many partitions suffer.
package doctor

import (
	"context"

	"weir/internal/ops/admin/client"
)

// checks, the most dangerous causes first: findings of equal severity stay in this order. A cause must come before its
// effects, which merge adds to it.
var checks = []func(*Cluster) []Finding{
	stalledDisks, failedDirs, fullDisks, damagedReplicas, cutLinks, unequalAccess, obstructedRecovery,
	failingConnections,
	missingOAuthKeys, ignoredGroupACLs, checkGroupsClaims,
	slowBrokers, sharedAddresses, deadBrokers, silentBrokers, differingListeners, damagedRecords,
	leaderless, orphanThrottles, shortOfInSync, shortOfRacks, stoppedCoordinators, lagging, deadControllers, laggingControllers,
	drainedBrokers, ignoredDrains,
	unequalClocks, doubtedClocks, endangeredState, reachedLimits,
	findCrowdedNodes,
	unequalStores, unsafeRemoteMetadata, lateUploads, troubledMirrors, expiringSchemas, troubledRegistries,
	hangingTransactions, openTransactions, shareGroupsWithoutState, unreadyStreamsGroups,
	blockedGroups, stalledGroups, wrongAssignments, commitsBeyondEnd, expiringUnread, crowdedOutUnread,
	findLoopingClients, leakedGroups, leakedProducerIDs, leakedTransactionalIDs,
	votersByRack, replicasByRack, brokersWithoutRack, misspeltRacks,
	singleReplicas, twoReplicas, noSpareReplica, weakAcks, uncommittedAcks, uncleanAllowed,
	syncsOffOnBrokers, syncsOffInTopics, unflushedState,
	votelessControllers, singleController, evenControllers, strayLeaders,
	slowMoves, crowdedRacks, unevenFactors, unfinishedBalancing, emptyBrokers, cordonedBrokers,
	lostRecords, droppedRecords, repairedRecords, strayFolders, unreadDirs, disabledFeatures,
	weakDefaultAcks, unmetMinimum, slowFailover, unreachableSizes, uncreatableOffsets,
	deletedUnread, missedTombstones, missingTopics, emptySubscriptions, slowRebalances, laggingGroups, idleMembers,
	tinyLimits, hotPartitions, outlastedRetention, unfinishedRestores, unenforcedPolicy, topicsOutsideRules,
	uncheckedSchemas, lostRequirements, differingSettings, heldDefaults, ignoredLines, unsafeDefaults,
	unknownNotices,
}

// Options say how a cluster is examined.
type Options struct {
	ConnectFlags string       // how the commands in the findings reach the cluster
	Controllers  bool         // the client is connected to a controller's listener
	Quick        bool         // do not watch groups for their progress
	Status       func(string) // receives what is being read; may be nil

	// SkipSlowBrokers is for a health check. Scripts wait for that between restarts, and the next may be the fix.
	// It also skips the lag of drained brokers, which fail that check in any case, the load of clients, and
	// the disks' forecasts.
	// Nor does it read leaks and groups without members, which cannot fail that check.
	SkipSlowBrokers bool
}

// Examine returns what weir doctor finds, the worst first.
func Examine(ctx context.Context, c *client.Client, o Options) ([]Finding, error) {
	cluster, err := Collect(ctx, c, o)
	if err != nil {
		return nil, err
	}
	return Check(cluster), nil
}
