// Package restore is weir restore, which rebuilds tiered topics in a new cluster from the store alone.
//
// It only reads the store. On controllers it writes a metadata snapshot with the topics under their old ids. On the first
// of the replicas it writes the topic of remote segments, and for each partition a log that begins where the copies end.
// That broker is the only one in sync, and its logs are the most complete if the controller compares them.
//
//	survey.go    chooses topics, and finds what is lost
//	history.go   finds the logs that a partition's segments can form
//	describe.go  reads what one segment holds
//	stopped.go   checks that the old cluster no longer runs
//	node.go      checks that the node is new, and keeps it from starting while it is half written
//	metadata.go  the snapshot
//	logs.go      the logs
//	report.go    prints the plan
//
// With --from it rebuilds a cluster from a point of a backup instead. Every broker then writes all of its replicas, so
// all are in sync from the start, and format.CheckPlan keeps out a broker that has another plan or none.
//
//	backup.go          the steps and their output
//	backupplan.go      places the replicas, and derives the ids
//	backupsettings.go  chooses the settings of the cluster and its topics
//	backupstate.go     the records for the group coordinator and the schema registry
//	backupmetadata.go  the snapshot's records
//	backuplogs.go      reads the logs, and spreads them over the directories
//	backupprogress.go  lets a repeated rebuild keep its finished logs
//	backupwriter.go    writes one log
package restore

import (
	"context"
	"slices"
	"time"

	"weir/internal/addon/tier/archive"
	"weir/internal/addon/tier/manager"
	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

// Options are the command's flags and the node that it works on.
type Options struct {
	FS      vfs.FS
	Static  *config.Static
	Node    *config.Node
	Archive *archive.Archive
	Store   string // names it
	Now     time.Time

	Topics, Exclude []string // names or ids
	Replicas        []int32  // empty: this node, if it is the whole cluster
	Histories       []string // ids, or "newest"
	Rehearse        bool     // the new cluster only reads the store
	Execute         bool
	Yes             bool // accept the warnings
	AllowGaps       bool
	Force           bool // go on although the old cluster may still run
}

// plan is everything that the nodes must agree on.
type plan struct {
	*survey
	rehearsal     bool
	replicas      []int32
	metadataTopic manager.Topic
}

// Run shows the plan and, with Options.Execute, carries it out.
func Run(ctx context.Context, e *cli.Env, o Options) (err error) {
	p := &plan{rehearsal: o.Rehearse}
	if p.metadataTopic, err = manager.TopicOf(o.Static); err != nil {
		return err
	}
	var n *node
	if o.Execute {
		if n, err = openNode(o.FS, o.Node); err != nil {
			return err
		}
		defer n.unlock()
		if p.replicas, err = chooseReplicas(o, n.stored.Voters.Len()); err != nil {
			return err
		}
	}
	listed, err := list(ctx, o)
	if err != nil {
		return err
	}
	if p.survey, err = newSurvey(ctx, o, listed); err != nil {
		return err
	}
	session := &short.Session{Env: e, Yes: o.Yes}
	if err := p.print(session, o); err != nil {
		return err
	}
	if !o.Execute {
		e.Hint("nothing was changed; to practise, use --rehearse --execute; to recover, stop the old cluster permanently and use --execute")
		return nil
	}
	if err := p.check(o); err != nil {
		return err
	}
	if err := session.ConfirmIfWarned(ctx, "restore this node"); err != nil {
		return err
	}
	if o.Rehearse {
		err = checkNewCluster(ctx, o, n.meta.ClusterID)
	} else {
		err = p.checkStopped(ctx, e, o, listed)
	}
	if err != nil {
		return err
	}
	if err := n.restore(o, p.records, func() error { return n.writeLogs(p, o.Now.UnixMilli()) }); err != nil {
		return cli.Failf("the restore is incomplete; remove the cause and run it again: %v", err)
	}
	p.printOutcome(e, o)
	return nil
}

func isWholeCluster(n *config.Node, formattedVoters int) bool {
	return n.Broker && n.Controller && max(formattedVoters, len(n.QuorumVoters), len(n.QuorumBootstrap)) <= 1
}

func chooseReplicas(o Options, formattedVoters int) ([]int32, error) {
	if len(o.Replicas) == 0 {
		if !isWholeCluster(o.Node, formattedVoters) {
			return nil, cli.Failf("--replicas is missing: name the brokers that get the topics, in the same order on every node, as in --replicas 1,2,3")
		}
		return []int32{o.Node.NodeID}, nil
	}
	if sorted := slices.Sorted(slices.Values(o.Replicas)); sorted[0] < 0 || len(slices.Compact(sorted)) < len(o.Replicas) {
		return nil, cli.Failf("--replicas must be different ids of brokers")
	}
	if !o.Node.Broker && slices.Contains(o.Replicas, o.Node.NodeID) {
		return nil, cli.Failf("--replicas names node %d, which is not a broker", o.Node.NodeID)
	}
	return o.Replicas, nil
}

// check refuses a plan that needs a decision of the operator.
func (p *plan) check(o Options) error {
	for i, t := range p.topics[1:] {
		if other := p.topics[i]; other.name == t.name {
			return cli.Failf("the store has two topics named %s, with the ids %s and %s; leave one out with --exclude ID", t.name, other.id, t.id)
		}
	}
	const recoveryTimeout = "weir.unclean.recovery.timeout.ms"
	if o.Node.Controller && len(p.replicas) > 2 && o.Static.Long(recoveryTimeout) > 0 {
		return cli.Failf("with %s, an empty replica would lead if broker %d starts late; remove that setting until all replicas are in sync",
			recoveryTimeout, p.replicas[0])
	}
	for _, t := range p.topics {
		if i := slices.IndexFunc(t.partitions, func(p *partition) bool { return p.undecided }); i >= 0 {
			return cli.Failf("%s has several histories, as listed above; choose one for each such partition with --history ID, "+
				"or those that were uploaded last with --history %s", t.partitions[i].Partition, newestHistory)
		}
	}
	if len(p.losses) > 0 && !o.AllowGaps {
		return cli.Failf("records are missing or damaged, as listed above; to restore the rest, add --allow-gaps")
	}
	return nil
}
