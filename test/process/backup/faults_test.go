package backup

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/backup"
	"weir/test/harness/testnode"
	"weir/test/harness/testseed"
)

func TestPointsInDirectory(t *testing.T) {
	testnode.SkipIfShort(t)
	testPoints(t, testnode.Ours, newDirectory(t), 3)
}

// In a bucket, the run after a kill waits for the lease, so a second kill would interrupt nothing.
func TestPointsInBucket(t *testing.T) {
	testPoints(t, testnode.Ours, newBucket(t), 1)
}

func TestPointsInMinIO(t *testing.T) {
	testPoints(t, testnode.Ours, newMinIO(t), 1)
}

func TestPointsOfApacheKafka(t *testing.T) {
	testnode.NeedsInterop(t)
	testPoints(t, testnode.Apache, newDirectory(t), 3)
}

// trial takes backups of a source while both suffer faults.
type trial struct {
	*source
	place
	t       *testing.T
	random  *rand.Rand
	runTime time.Duration // within which a run is killed
}

func testPoints(t *testing.T, system testnode.System, p place, killsPerFault int) {
	seed := testseed.First(t)
	r := &trial{source: startSource(t, system, seed), place: p, t: t, random: rand.New(rand.NewPCG(seed, 99))}
	r.awaitProgress(t)
	began := time.Now()
	r.startBackup(t, r.Cluster).expectSuccess(t)
	r.runTime = time.Since(began)

	faults := slices.Repeat([]func(){r.failOver, r.failOver, r.trim, r.recreate}, testnode.Rounds(1, 3))
	r.random.Shuffle(len(faults), func(i, j int) { faults[i], faults[j] = faults[j], faults[i] })
	for _, inject := range faults {
		r.awaitProgress(t)
		for range killsPerFault {
			r.killRun()
		}
		inject()
	}
	r.stopLoad()
	r.runReader(t, "backup", "verify")
	points := r.listPoints(t)
	t.Logf("%d records, %d kills, %d points", len(r.entries), len(faults)*killsPerFault, len(points))
	if len(points) < len(faults)+1 {
		t.Fatal("a successful run has left no point")
	}
	t.Run("before expiry", func(t *testing.T) { r.restoreAll(t, points, 1) })
	if system == testnode.Ours {
		r.expireDuringRestore(killsPerFault)
	}
	r.startBackup(t, r.Cluster, expiryFlags...).expectSuccess(t)
	points = r.listPoints(t)
	if len(points) != 2 {
		t.Fatalf("want the last two points, but got %+v", points)
	}
	for _, n := range r.Nodes {
		n.Kill(t)
	}
	r.runReader(t, "backup", "verify")
	r.restoreAll(t, points[1:], 3)
}

// restoreAll restores each point in both ways. Each restore is killed at a random time, and repeated.
func (r *trial) restoreAll(t *testing.T, points []backup.Listed, nodes int) {
	limits := map[string]time.Duration{"offline": 100 * time.Millisecond, "running": time.Second}
	for _, point := range points {
		share := r.random.Float64()
		for name, restore := range restorers {
			p := r.place
			p.killRestoreAfter = time.Duration(share * float64(limits[name]))
			t.Run(fmt.Sprint(name, "-", point.Number), func(t *testing.T) {
				t.Parallel()
				c := formatCluster(t, testnode.Ours, nodes, restoredID)
				restore(p, t, c, point.Number)
				r.compare(t, c, point.Number, point.Time)
			})
		}
	}
}

func (r *trial) drawDelay() time.Duration {
	return time.Duration(r.random.Float64() * float64(r.runTime))
}

// killRun starts runs until it has killed one before its end.
func (r *trial) killRun(flags ...string) {
	for {
		began := time.Now()
		run := r.startBackup(r.t, r.Cluster, flags...)
		code := run.killAfter(r.drawDelay())
		if code == killed {
			return
		}
		run.expectSuccess(r.t)
		r.runTime = time.Since(began)
	}
}

// duringRun injects a fault at a random moment of a run, which must succeed, and returns the number of its point.
func (r *trial) duringRun(inject func()) int64 {
	began := time.Now()
	run := r.startBackup(r.t, r.Cluster)
	<-time.After(r.drawDelay())
	inject()
	run.expectSuccess(r.t)
	points := r.listPoints(r.t)
	newest := points[len(points)-1]
	if newest.Time.Before(began) {
		r.t.Fatalf("the newest point is from %v, before its run began at %v", newest.Time, began)
	}
	return newest.Number
}

func (r *trial) failOver() {
	leader := awaitReplicas(r.t, r.admin)[stateTopic].Partitions[r.random.Int32N(partitions)].Leader
	r.duringRun(func() { r.Node(leader).Kill(r.t) })
	r.Node(leader).Start(r.t)
	awaitReplicas(r.t, r.admin)
}

func (r *trial) trim() {
	var ends kadm.ListedOffsets
	testnode.Until(r.t, timeout, "the end offsets", func() (err error) {
		ends, err = r.admin.ListEndOffsets(r.t.Context(), outputTopic)
		return errors.Join(err, ends.Error())
	})
	var starts kadm.Offsets
	ends.Each(func(end kadm.ListedOffset) { starts.AddOffset(end.Topic, end.Partition, end.Offset*2/3, -1) })
	point := r.duringRun(func() {
		testnode.Until(r.t, timeout, "a trim", func() error {
			results, err := r.admin.DeleteRecords(r.t.Context(), starts)
			return errors.Join(err, results.Error())
		})
	})
	r.trims = append(r.trims, change{point: point, starts: starts})
}

func (r *trial) recreate() {
	point := r.duringRun(func() {
		_, err := r.admin.DeleteTopic(r.t.Context(), scratchTopic)
		check(r.t, err)
		r.awaitScratch(r.t, false)
		r.createScratch(r.t, len(r.recreations)+1)
	})
	r.recreations = append(r.recreations, change{point: point})
}

// awaitScratch waits until all brokers agree on whether scratchTopic exists.
func (s *source) awaitScratch(t *testing.T, exists bool) {
	for _, n := range s.Nodes {
		testnode.Until(t, timeout, "the metadata of "+scratchTopic, func() error {
			request := kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new(scratchTopic)}}}
			response, err := request.RequestWith(t.Context(), s.client.Broker(int(n.ID)))
			if err == nil && (response.Topics[0].ErrorCode == 0) != exists {
				return fmt.Errorf("broker %d has %+v", n.ID, response.Topics[0])
			}
			return err
		})
	}
}

func TestOnlyOneWriterAndOneCluster(t *testing.T) {
	for name, newPlace := range map[string]func(*testing.T) place{"directory": newDirectory, "bucket": newBucket} {
		t.Run(name, func(t *testing.T) {
			p := newPlace(t)
			first := formatCluster(t, testnode.Ours, 1, testnode.ClusterID)
			first.Start(t)
			writer := p.startBackup(t, first, "--every", "1h")
			testnode.Until(t, timeout, "the first point", func() error {
				_, err := p.repository.ReadPoint(t.Context(), 1)
				return err
			})
			p.startBackup(t, first).expectRefusal(t, backup.ErrLocked)
			writer.killAfter(0)

			other := formatCluster(t, testnode.Ours, 1, restoredID)
			other.Start(t)
			p.startBackup(t, other).expectRefusal(t, backup.ErrOtherCluster)
			p.startBackup(t, first).expectSuccess(t)
		})
	}
}
