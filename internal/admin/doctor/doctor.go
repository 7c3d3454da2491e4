// Package doctor is weir doctor: it reads a cluster, Weir's or Apache Kafka's, and says in order of danger what is wrong or
// fragile, why, what each cure costs, and the exact command.
//
//	cluster.go    what is known of a cluster: plain data
//	collect.go    reads it, as any client can;  watch.go  transactions and voters;  groups.go  consumer groups
//	share.go      share groups;  streams.go  streams groups;  features.go  features that are off
//	findings.go   Finding and Cure; the order of danger
//	nodes.go      checks of brokers, controllers and disks
//	replicas.go   checks of partitions: offline, short of replicas, fragile
//	reassignments.go  reassignments that wait, forgotten throttles, leaders;  work.go  of transactions and groups
//	clocks.go     wall clocks;  statetopics.go  settings of the coordinators' topics
//	commands.go   the commands that cure, ready to paste
//	report.go     how findings are printed
//	partition.go  weir doctor partition T-3: who may lead, and what each choice loses
//	safe.go       weir safe-to-stop NODE
//
// A check is a pure function from Cluster to findings. It names the cause, not each symptom: one dead broker is one finding,
// however many partitions suffer.
package doctor

import (
	"context"
	"errors"
	"os"
	"strings"

	"weir/internal/tool/cli"
	"weir/internal/tool/client"
)

// Options are those of the three commands.
type Options struct {
	client.Options
	Output cli.Format
	Quick  bool // do not watch groups for their progress
}

// checks, the most dangerous causes first: findings of equal severity stay in this order.
var checks = []func(*Cluster) []Finding{
	stalledDisks, cutLinks, unequalAccess,
	deadBrokers, silentBrokers, unreachableBrokers, damagedReplicas, damagedRecords,
	leaderless, failedDirs, shortOfInSync, lagging, deadControllers, laggingControllers, fullDisks,
	unequalClocks, doubtedClocks, endangeredState,
	hangingTransactions, idleGroups, troubledShareGroups, unreadyStreamsGroups,
	singleReplicas, noSpareReplica, weakAcks, uncleanAllowed,
	singleController, evenControllers, orphanThrottles, strayLeaders,
	unfinishedBalancing, emptyBrokers, cordonedBrokers,
	lostRecords, repairedRecords, disabledFeatures,
}

// Run examines a cluster and prints what it finds. The exit code is 2 when something is broken, 1 when something is at risk
// or could not be examined.
func Run(ctx context.Context, e *cli.Env, o Options) error {
	o.Env = e
	c, err := client.Connect(o.Options)
	if err != nil {
		return err
	}
	defer c.Close()
	cluster, err := collect(ctx, e, c, o)
	if err != nil {
		return broken(ctx, err)
	}
	cluster.printUnread(e)
	found := examine(cluster)
	if o.Output != "" {
		if err := e.Show(o.Output, table(found, o.Output)); err != nil {
			return err
		}
	} else {
		report(e, cluster, found)
	}
	if code := exitCode(found); code != 0 {
		return cli.Exit(code)
	}
	return nil
}

// broken gives the exit code of a broken cluster to one that cannot be read at all.
func broken(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	var f *cli.Failure
	if !errors.As(err, &f) {
		f = &cli.Failure{Text: err.Error()}
	}
	if errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, context.DeadlineExceeded) {
		f.Hint = strings.TrimPrefix(f.Hint+"; a starting node responds only once a majority of the controllers runs: see its log", "; ")
	}
	f.Code = int(Broken)
	return f
}
