package recoverquorum

import (
	"fmt"
	"net"
	"strconv"
	"time"

	"weir/internal/node/metadata/kraft"
)

// printState prints what an operator compares between survivors.
func (r *recovery) printState() {
	s := r.source
	kind := "static"
	if s.Version > 0 {
		kind = "dynamic"
	}
	var voters []int32
	for _, v := range s.Voters.Voters() {
		voters = append(voters, v.ID)
	}
	r.e.Printf("Metadata of node %d in %s\n", s.meta.NodeID, s.path)
	r.e.Printf("  cluster      %s\n", s.meta.ClusterID)
	r.e.Printf("  quorum       %s, voters %v\n", kind, voters)
	r.e.Printf("  last record  epoch %d, offset %d, written %s\n",
		s.End.Epoch, s.End.Offset-1, time.UnixMilli(s.TimestampMs).UTC().Format(time.RFC3339))
	r.e.Printf("  content      topics: %d, partitions: %d, brokers: %v\n", s.Image.NumTopics(), s.Image.NumPartitions(), r.brokerIDs())
	if s.TornTail != nil {
		r.e.Errorf("Note: ignoring an incomplete write after the last record: %v", s.TornTail)
	}
	if s.Committed.Compare(s.End) > 0 {
		r.e.Warnf("this log has lost records: it was committed up to epoch %d, offset %d",
			s.Committed.Epoch, s.Committed.Offset-1)
	}
}

func (r *recovery) brokerIDs() []int32 {
	var ids []int32
	for b := range r.source.Image.Brokers() {
		ids = append(ids, b.ID)
	}
	return ids
}

func (r *recovery) printPlan(snapshot kraft.Position, backup string) {
	r.e.Printf(`
Plan
  - Back up the metadata to %s.
  - Make node %d the only voter, in epoch %d.
  - Clear every partition's leader and ISR, so that the most complete replica is elected.
  - Skip %d leader epochs and %d producer ids, which lost metadata may have used.

What may be lost
  - Metadata after the last record: new topics and partitions (their logs are renamed to *-stray),
    deletions, reassignments, and changes of settings and ACLs.
  - Records, committed offsets and transaction states that only lost brokers held.
`, backup, r.Node.NodeID, snapshot.Epoch, epochGap, producerIDGap)
}

func (r *recovery) printNextSteps() {
	if r.Pod {
		r.e.Printf(`
Next steps (docs/operate/kubernetes.md, "Lost quorum on Kubernetes")
  1. Move the old metadata away on any other surviving controller. Do not run --execute there.
  2. Give the lost pods new volumes.
  3. Set the chart's value maintenance to false, and run weir doctor.

Until this node has led, --undo restores the backup.
`)
		return
	}
	address := net.JoinHostPort(r.Endpoints[0].Host, strconv.Itoa(int(r.Endpoints[0].Port)))
	setting := fmt.Sprintf("On every node, set controller.quorum.voters=%d@%s.", r.Node.NodeID, address)
	switch {
	case r.Ensemble:
		setting = "Leave zookeeper.properties and the brokers' files with zookeeper.connect unchanged."
	case r.source.Version > 0:
		setting = fmt.Sprintf("On every node, check that controller.quorum.bootstrap.servers lists %s.", address)
	}
	r.e.Printf(`
Next steps (docs/operate/recovery.md, "Lost quorum")
  1. %s
  2. Start this node, then the surviving brokers. Never start the lost voters on their old metadata,
     and do not run --execute on another node: either can make a second cluster.
  3. Partitions wait for all their replicas. For each broker whose records are permanently lost:
       weir cluster unregister --bootstrap-server HOST:PORT --id ID
  4. Add voters and brokers again, and run weir doctor. A partition with fewer replicas than
     min.insync.replicas refuses writes and can look empty to consumers; lower the setting meanwhile.

Until this node has led, --undo restores the backup.
`, setting)
}
