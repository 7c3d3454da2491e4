package endurance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/load"
	"weir/test/harness/shareload"
	"weir/test/harness/testnode"
	"weir/test/harness/testseed"
	"weir/test/harness/tierload"
)

// world is the two clusters and their loads.
type world struct {
	t           *testing.T
	main, other *site
	sequences   []*load.Load
	copies      []topicCopy
	groups      []*group
	processors  []*processor
	churn       *churn
	share       *shareload.Load
	tiered      *tierload.Load

	// The auditor stops first, because it needs the producers. Readers stop last, so that they can catch up. Churn is among them.
	auditor, readers *workers
}

func TestEndurance(t *testing.T) {
	if testing.Short() || !testnode.Full() {
		t.Skip("takes an hour: make full-endurance")
	}
	minutes, err := strconv.ParseFloat(cmp.Or(os.Getenv("WEIR_ENDURANCE_MINUTES"), "60"), 64)
	check(t, err)
	length := time.Duration(minutes * float64(time.Minute))
	seed := testseed.First(t)

	store := filepath.Join(testnode.TempDir(t), "store")
	check(t, os.Symlink(testnode.TempDir(t), store))
	w := &world{t: t, main: startMain(t, store), other: startOther(t)}
	out, timeline := w.prepareOutput()
	w.startLoads()
	w.awaitProgress()
	await(t, "the configs of the state topics", w.main.rollStateTopics)
	x := &injector{
		t: t, main: w.main, other: w.other, store: store, log: timeline,
		down: map[*testnode.Node]bool{}, cuts: map[[2]int32]int{}, flipped: map[string]bool{}, counts: map[kind]int{},
	}
	await(t, "the partitions", func(ctx context.Context) (err error) {
		x.placement, err = w.main.listPartitions(ctx)
		return err
	})

	var samples []sample
	began := time.Now()
	t.Logf("round minute faults recovery  %14s %14s %14s %14s", gauges[0].name, gauges[1].name, gauges[2].name, gauges[3].name)
	for round := 0; needsRound(samples, time.Since(began), length); round++ {
		timeline.Printf("round %d", round)
		struck := time.Now()
		x.run(planRound(seed, round))
		healed := time.Now()
		await(t, "full ISRs and the first placement", x.restorePlacement)
		timeline.Print("all replicas are in sync")
		w.awaitProgress()
		await(t, "lasting full ISRs", x.restorePlacement) // the first response can be from a broker that had not caught up
		recovered := time.Now()
		s := measure(t, w.main.Node(survivor), time.Since(began), out)
		samples = append(samples, s)
		t.Logf("%5d %6.1f %5.0fs %7.0fs %14.1f", round, s.Minute, healed.Sub(struck).Seconds(), recovered.Sub(healed).Seconds(), s.Values)
	}
	timeline.Print("stopping the loads")
	records := w.finish()
	timeline.Print("all records are accounted for")
	x.checkNodes()
	logCounts(t, fmt.Sprintf("faults, up to %d at a time", x.overlap), x.counts)
	logCounts(t, "loads", records)
	checkGrowth(t, samples, length)
	if !t.Failed() {
		testnode.WriteResult(t, "endurance", time.Since(began), map[string]any{"seed": seed, "faults": x.counts, "loads": records, "samples": samples})
	}
}

func logCounts[K ~string, V any](t *testing.T, title string, counts map[K]V) {
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		title += fmt.Sprintf("\n%-26s %+v", name, counts[name])
	}
	t.Log(title)
}

// prepareOutput empties test/out/endurance. The nodes' logs go there at the end, and their goroutines too if the test has failed.
func (w *world) prepareOutput() (dir string, timeline *log.Logger) {
	t := w.t
	root, err := testnode.Root()
	check(t, err)
	dir = filepath.Join(root, "test", "out", "endurance")
	check(t, errors.Join(os.RemoveAll(dir), os.MkdirAll(dir, 0o755)))
	file, err := os.Create(filepath.Join(dir, "faults.log"))
	check(t, err)
	t.Cleanup(func() {
		for _, s := range []*site{w.main, w.other} {
			for _, n := range s.Nodes {
				name := filepath.Join(dir, fmt.Sprint(s.name, "-", n.ID))
				check(t, os.WriteFile(name+".log", []byte(n.LogText(t)), 0o644))
				if t.Failed() {
					stacks, err := get(n, "/debug/pprof/goroutine?debug=2", 2*time.Second)
					check(t, os.WriteFile(name+".goroutines", fmt.Appendf(stacks, "\nerror: %v\n", err), 0o644))
				}
			}
		}
		check(t, file.Close())
	})
	return dir, log.New(file, "", log.Ltime|log.Lmicroseconds)
}

// workers are goroutines that stop together.
type workers struct {
	t      *testing.T
	ctx    context.Context
	cancel func()
	done   sync.WaitGroup
}

func newWorkers(t *testing.T) *workers {
	w := &workers{t: t}
	w.ctx, w.cancel = context.WithCancel(t.Context())
	t.Cleanup(w.done.Wait)
	return w
}

// start runs work once. Its error fails the test, unless that has ended.
func (w *workers) start(name string, work func(context.Context) error) {
	w.done.Go(func() {
		if err := work(w.ctx); err != nil && w.t.Context().Err() == nil {
			w.t.Errorf("%s at %s: %v", name, time.Now().Format(time.TimeOnly), err)
		}
	})
}

// repeat runs work with pauses until the workers stop. They let the current turn finish.
func (w *workers) repeat(name string, pause time.Duration, work func(context.Context) error) {
	w.start(name, func(ctx context.Context) error {
		for ; ctx.Err() == nil; sleep(ctx, pause) {
			if err := work(w.t.Context()); err != nil {
				return err
			}
		}
		return nil
	})
}

// keepMember runs a member of a group, and replaces it every 20 to 60 s.
func (w *workers) keepMember(name string, member func(context.Context) error) {
	w.repeat(name, tick, func(context.Context) error {
		life, cancel := context.WithTimeout(w.ctx, 20*time.Second+rand.N(40*time.Second))
		defer cancel()
		return member(life)
	})
}

func (w *workers) stop() {
	w.cancel()
	stopped := make(chan struct{})
	go func() { w.done.Wait(); close(stopped) }()
	select {
	case <-stopped:
	case <-time.After(patience):
		w.t.Fatalf("the loads have not stopped within %v", patience)
	}
}

func (w *world) startLoads() {
	t := w.t
	w.auditor, w.readers = newWorkers(t), newWorkers(t)
	w.addSequence(w.main, nil, load.Config{Topic: expiringTopic, Retention: retention, Size: 2000})
	w.addSequence(w.main, w.other, load.Config{Topic: tableTopic, Compacted: true, Size: 50})
	input := w.addSequence(w.main, w.other, load.Config{Topic: "main-log", Size: 50})
	w.addProcessor(w.main, w.other, input, 2)
	w.addProcessor(w.other, w.main, w.addSequence(w.other, w.main, load.Config{Topic: "other-log", Size: 50}), 1)
	for _, kind := range []string{"classic", "consumer", "streams"} {
		g := &group{site: w.main, name: "main-" + kind, kind: kind, input: input}
		g.reader = input.NewReader(load.View{Group: g.name})
		w.groups = append(w.groups, g)
		for range 2 {
			w.readers.keepMember("group "+g.name, g.runMember)
		}
	}
	w.main.mirror(t, w.other)
	w.other.mirror(t, w.main)

	w.churn = &churn{site: w.main}
	await(t, "the settings of "+churnShareGroup, w.churn.configureShareGroup)
	w.tiered = tierload.StartAs(t, w.main.Cluster, appUser, 3,
		map[string]*string{"min.insync.replicas": new("2"), "segment.ms": new("5000")}, w.main.options...)
	w.share = shareload.StartAs(t, w.main.Cluster, appUser, 500*time.Millisecond, w.main.options...)
	w.share.EnableDeadLetters(t)
	w.share.ExpectFaults(t)
	w.readers.repeat("churn", time.Second, w.churn.takeTurn)

	// These audits read old and remote records during the faults. They may have to wait for the end of a round.
	w.auditor.repeat("auditor", 2*time.Second, func(ctx context.Context) error {
		c := w.copies[rand.IntN(len(w.copies))]
		_, err := c.read(ctx, c.of.Acked(), 2*patience)
		return err
	})
}

func (w *world) addCopies(topic string, of *load.Load, home, mirror *site) {
	if w.copies = append(w.copies, topicCopy{home, topic, of}); mirror != nil {
		w.copies = append(w.copies, topicCopy{mirror, topic, of})
	}
}

func (w *world) addSequence(home, mirror *site, c load.Config) *load.Load {
	home.createTopic(w.t, c.Topic, topicConfigs(c))
	c.Partitions, c.Batch, c.Interval = partitions, perTick, tick
	c.Patience, c.RetryReads = patience, true
	c.Client = home.appOptions(kgo.StopProducerOnDataLossDetected(), kgo.ProducerLinger(5*time.Millisecond))
	q := load.Start(w.t, c)
	w.sequences = append(w.sequences, q)
	w.addCopies(q.Topic, q, home, mirror)
	return q
}

func (w *world) addProcessor(home, mirror *site, input *load.Load, members int) {
	p := &processor{site: home, input: input, group: home.name + "-processor", output: home.name + "-results"}
	home.createTopic(w.t, p.output, nil)
	w.processors = append(w.processors, p)
	w.addCopies(p.output, input, home, mirror)
	for i := range members {
		id := fmt.Sprint(p.group, "-", i)
		w.readers.keepMember(id, func(ctx context.Context) error { return p.runMember(ctx, id) })
	}
}

// awaitProgress requires every load to handle records that are sent from now on, and audits every topic up to those.
func (w *world) awaitProgress() {
	t := w.t
	goals, turns := map[*load.Load]load.Counts{}, w.churn.turns.Load()
	for _, q := range w.sequences {
		goal := q.Sent()
		for p := range goal {
			goal[p]++
		}
		goals[q] = goal
	}
	for _, q := range w.sequences {
		await(t, "acknowledgements in "+q.Topic, func(context.Context) error { return q.Acked().Reaches(goals[q]) })
	}
	w.auditAll(goals)
	for _, g := range w.groups {
		await(t, "commits of "+g.name, func(ctx context.Context) error {
			offsets, err := fetchOffsets(ctx, g.site.admin, g.name, g.input.Topic)
			if delivered := g.reader.Report().Next; delivered.Reaches(offsets) != nil {
				t.Fatalf("%s has committed %v, but was delivered only %v", g.name, offsets, delivered)
			}
			return errors.Join(err, offsets.Reaches(goals[g.input]), g.checkKind(ctx))
		})
	}
	w.share.AwaitProgress(t)
	w.tiered.AwaitOffload(t)
	await(t, "churn", func(context.Context) error {
		if w.churn.turns.Load() == turns {
			return fmt.Errorf("turn %d has not ended", turns)
		}
		return nil
	})
	await(t, "denial of "+forbiddenTopic, w.main.checkDenial)
}

// auditAll reads all topics from their start, and compares the offsets in a mirror with those in its source.
func (w *world) auditAll(ends map[*load.Load]load.Counts) []*audit {
	audits, errs := make([]*audit, len(w.copies)), make([]error, len(w.copies))
	var reading sync.WaitGroup
	for i, c := range w.copies {
		reading.Go(func() { audits[i], errs[i] = c.read(w.t.Context(), ends[c.of], patience) })
	}
	reading.Wait()
	check(w.t, errors.Join(errs...))
	for i, mirror := range audits[1:] {
		if source := audits[i]; source.topic == mirror.topic && source.keepsAll() && !slices.Equal(source.OffsetSums, mirror.OffsetSums) {
			w.t.Fatalf("the offsets of %v add up to %v, and those of %v to %v", source, source.OffsetSums, mirror, mirror.OffsetSums)
		}
	}
	return audits
}

// finish stops the loads, accounts for all records, and returns the figures of each load.
func (w *world) finish() map[string]any {
	t := w.t
	for _, c := range w.copies {
		if !c.keepsAll() {
			await(t, fmt.Sprint("cleanup of ", c), func(ctx context.Context) error {
				a, err := c.read(t.Context(), c.of.Acked(), patience)
				if check(t, err); a.Removed == 0 {
					return errors.New("no record was removed")
				}
				return nil
			})
		}
	}
	w.auditor.stop()
	ends, figures := map[*load.Load]load.Counts{}, map[string]any{}
	for _, q := range w.sequences {
		q.Stop(t)
		ends[q] = q.Sent()
		check(t, q.Acked().Reaches(ends[q]))
	}
	for _, a := range w.auditAll(ends) {
		figures[a.String()] = fmt.Sprintf("%d records, %d of them compacted or expired", a.Next.Sum(), a.Removed)
	}
	for _, g := range w.groups {
		w.awaitOffsets(g.name, g.input)
		got := g.reader.Report()
		check(t, got.Next.Reaches(ends[g.input]))
		figures["group "+g.name] = fmt.Sprintf("%d records in %d deliveries", got.Next.Sum(), got.Deliveries)
	}
	for _, p := range w.processors {
		w.awaitOffsets(p.group, p.input)
		figures["group "+p.group] = fmt.Sprintf("%d commits, %d aborts, %d failed transactions", p.commits.Load(), p.aborts.Load(), p.failures.Load())
	}
	w.readers.stop()
	w.tiered.Stop(t)
	began := time.Now()
	w.tiered.Verify(t)
	figures[tierload.Topic] = fmt.Sprintf("%d transactions, read again in %.1f s", w.tiered.Sent()[0], time.Since(began).Seconds())
	figures["group "+shareload.Group] = w.share.Finish(t)
	figures["churn"] = fmt.Sprintf("%d topics", w.churn.turns.Load())
	return figures
}

// awaitOffsets waits until a group has committed the end of its input, and the mirror has copied that.
func (w *world) awaitOffsets(group string, input *load.Load) {
	for _, s := range []*site{w.main, w.other} {
		await(w.t, "the last offsets of "+group+" on "+s.name, func(ctx context.Context) error {
			offsets, err := fetchOffsets(ctx, s.admin, group, input.Topic)
			if end := input.Sent(); err == nil && !slices.Equal(offsets, end) {
				err = fmt.Errorf("they are %v, want %v", offsets, end)
			}
			return err
		})
	}
}
