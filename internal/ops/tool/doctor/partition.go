package doctor

import (
	"context"
	"time"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/doctor"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

// RunPartition shows the replicas of one partition, and what each as its leader would lose.
func RunPartition(ctx context.Context, e *cli.Env, o Options, name string) error {
	id, err := client.ParsePartition(name)
	if err != nil {
		return cli.Failf("%v", err)
	}
	o.Env = e
	c, err := client.Connect(o.Options)
	if err != nil {
		return err
	}
	defer c.Close()
	cluster, replicas, err := doctor.ReadPartition(ctx, c, o.Flags(), id.Topic, id.Partition)
	if cluster == nil {
		return broken(ctx, err)
	}
	printUnread(e, cluster)
	if err != nil {
		return err
	}
	p := cluster.Partition(id.Topic, id.Partition)
	if o.Output == "" {
		show(e, cluster, *p, replicas)
	} else if err := e.Show(o.Output, replicaTable(replicas)); err != nil {
		return err
	}
	if severity := cluster.PartitionSeverity(*p); severity != doctor.Advice {
		return cli.Exit(int(severity))
	}
	return nil
}

func replicaTable(replicas []doctor.Replica) cli.Table {
	t := cli.Table{Columns: []string{"broker", "alive", "inSync", "mayLead", "logEnd", "leaderEpoch", "newestRecord", "lastSeen", "lacks"}}
	for _, c := range replicas {
		t.Add(c.Broker, c.Alive, c.InSync, c.Safe, short.Number(c.End), short.Number(int64(c.Epoch)), when(c.Newest), when(c.Seen), short.Number(c.Missing))
	}
	return t
}

func when(t time.Time) any {
	if t.IsZero() {
		return nil
	}
	return t.Format(time.DateTime)
}

func show(e *cli.Env, c *doctor.Cluster, p admin.Partition, replicas []doctor.Replica) {
	if p.Leader >= 0 {
		e.Printf("%s is led by broker %d; in sync: %v of %v\n\n", p, p.Leader, p.InSync, p.Replicas)
	} else {
		e.Printf("%s has no leader: it cannot be read or written\n\n", p)
	}
	t := replicaTable(replicas)
	if err := e.Show("table", t); err != nil {
		e.Errorf("%v", err)
	}
	for _, id := range p.Damaged {
		e.Printf("\nbroker %d has taken its replica offline: see its log and docs/operate/recovery.md\n", id)
	}
	for _, id := range p.Replicas {
		for _, d := range c.DamagedSegments(id, p) {
			e.Printf("\nbroker %d has damaged records from offset %d in %s (%s): see docs/operate/recovery.md\n", id, d.Offset, d.File, d.State)
		}
	}
	if p.Leader >= 0 {
		return
	}
	e.Println()
	if c.Quorum.Lost {
		e.Println("start the controllers that are down: no leader can be elected without a quorum")
		return
	}
	for _, choice := range c.LeaderChoices(p, replicas) {
		e.Printf("%s\n", choice.What)
		if choice.Command != "" {
			e.Printf("  $ %s\n", choice.Command)
		}
	}
}
