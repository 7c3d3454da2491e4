package restore

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"weir/internal/addon/tier/archive"
	"weir/internal/common/base/clock"
	"weir/internal/ops/cli"
)

const (
	leasePoll     = 10 * time.Second
	runningAdvice = "to practise, add --rehearse; if it is stopped permanently, add --force"
)

// checkStopped looks for signs that a running cluster uses the chosen topics.
func (p *plan) checkStopped(ctx context.Context, e *cli.Env, o Options, listed []archive.Listed) error {
	if !o.Force {
		err := checkUploadAge(o, p.lastUpload) // Apache Kafka writes no leases
		if err == nil {
			err = p.awaitLeases(ctx, e, o)
		}
		if err != nil {
			return cli.Failf("the old cluster may still run: %v; "+runningAdvice, err)
		}
	}
	again, err := list(ctx, o)
	if err == nil && !reflect.DeepEqual(again, listed) {
		return cli.Failf("the store changed while it was read, so a running cluster uses it; stop that cluster, or add --rehearse. Nothing was changed")
	}
	return err
}

func checkUploadAge(o Options, uploaded time.Time) error {
	if o.Now.Sub(uploaded) < archive.LeaseTerm {
		return fmt.Errorf("the last upload was less than %.0f minutes ago", archive.LeaseTerm.Minutes())
	}
	return nil
}

// awaitLeases waits until the leases on the chosen topics have expired, and fails if one is renewed. Nothing else tells an
// idle cluster from one that has just died.
func (p *plan) awaitLeases(ctx context.Context, e *cli.Env, o Options) error {
	held, err := p.readLeases(ctx, o)
	if err != nil || len(held) == 0 {
		return err
	}
	err = o.Archive.List(ctx, func(s archive.Listed) error { // the cluster may be busy with topics that were not chosen
		recent := checkUploadAge(o, s.Modified)
		if recent != nil && slices.ContainsFunc(held, func(l archive.Lease) bool { return slices.Contains(l.Topics, s.Segment.Partition.TopicID) }) {
			return recent
		}
		return nil
	})
	if err != nil {
		return err
	}
	newest := slices.MaxFunc(held, func(a, b archive.Lease) int { return a.Modified.Compare(b.Modified) })
	left := archive.LeaseTerm - max(0, o.Now.Sub(newest.Modified))
	e.Printf("Waiting %v to see whether cluster %q still runs; "+runningAdvice+".\n", left.Round(time.Second), newest.Cluster)
	for ; left > 0; left -= leasePoll {
		clock.Sleep(ctx, clock.System{}, min(left, leasePoll))
		leases, err := p.readLeases(ctx, o) // fails if ctx has ended
		if err != nil {
			return err
		}
		for _, l := range leases {
			if l.Modified.After(newest.Modified) {
				return fmt.Errorf("broker %d of cluster %q renewed its lease", l.Broker, l.Cluster)
			}
		}
	}
	return nil
}

// readLeases returns the leases on the chosen topics, except those that had expired when the command began.
func (p *plan) readLeases(ctx context.Context, o Options) ([]archive.Lease, error) {
	leases, err := o.Archive.ReadLeases(ctx)
	return slices.DeleteFunc(leases, func(l archive.Lease) bool {
		return o.Now.Sub(l.Modified) >= archive.LeaseTerm || !slices.ContainsFunc(p.topics, func(t *topic) bool { return slices.Contains(l.Topics, t.id) })
	}), err
}

// checkNewCluster refuses a rehearsal with a live cluster's id, which is all that keeps a misconfigured node from joining it.
func checkNewCluster(ctx context.Context, o Options, clusterID string) error {
	leases, err := o.Archive.ReadLeases(ctx)
	if slices.ContainsFunc(leases, func(l archive.Lease) bool { return strings.HasPrefix(l.Cluster+".", clusterID+".") }) {
		return cli.Failf("cluster %s uses this store; a rehearsal needs a node with a new cluster id and its own controller", clusterID)
	}
	return err
}
