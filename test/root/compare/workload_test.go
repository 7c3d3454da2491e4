package compare

import (
	"context"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/test/harness/gauge"
)

// hangTimeout is longer than every library's timeouts for requests and sessions.
const hangTimeout = 70 * time.Second

// programs has the command line of each library's driver.
type programs map[gauge.Library]*exec.Cmd

// feed is the records of one writer for one partition.
type feed struct {
	writer    client
	partition partition
	compacted bool
	sent      int
	pending   map[int]bool // records without an outcome
	newestAck int          // the record's index
}

// monitor is an admin client that watches the lag of its library's consumer.
type monitor struct {
	topic       string
	isPending   bool
	newestFound time.Duration // when its latest successful lookup was sent
}

// workload runs the clients of one day, and records its trace.
type workload struct {
	t       *testing.T
	prefix  string // of topics, groups and transactional ids
	start   time.Time
	drivers map[gauge.Library]*gauge.Driver

	mu           sync.Mutex
	trace        trace
	feeds        []*feed
	monitors     map[client]*monitor
	skipsLookups bool
	newestRead   map[client]map[partition]int
}

func startWorkload(t *testing.T, all programs, servers []string, prefix string) *workload {
	w := &workload{
		t: t, prefix: prefix, start: time.Now(),
		drivers: map[gauge.Library]*gauge.Driver{},
		trace: trace{
			Deliveries: map[client][]delivery{}, Expected: map[client][]partition{}, Lookups: map[client][]lookup{},
		},
		monitors:   map[client]*monitor{},
		newestRead: map[client]map[partition]int{},
	}
	for l, program := range all {
		cmd := exec.Command(program.Path, program.Args[1:]...)
		cmd.Env = program.Env
		spec := gauge.Spec{Library: l, Name: string(l), Servers: servers}
		w.drivers[l] = gauge.StartDriver(t, spec, cmd, gauge.Listener{
			OnLine: func(name, rest string) { w.observe(l, name, rest) },
			OnExit: func(log string) { w.recordCrash(l, log) },
		})
	}
	return w
}

func (w *workload) now() time.Duration { return time.Since(w.start) }

// nameClient returns a client's name in its driver.
func (w *workload) nameClient(c client) string {
	if c.Role == newTopic {
		c.Role = producer
	}
	return fmt.Sprintf("%s%s_%s", w.prefix, c.Library, c.Role)
}

func (w *workload) addFeed(f feed) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f.pending = map[int]bool{}
	f.newestAck = -1
	w.feeds = append(w.feeds, &f)
}

func (w *workload) addMonitor(l gauge.Library, topic string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.monitors[client{l, admin}] = &monitor{topic: topic}
}

func (w *workload) addReader(reader client, verb string, partitions []partition) {
	w.mu.Lock()
	w.trace.Expected[reader] = partitions
	w.newestRead[reader] = map[partition]int{}
	w.mu.Unlock()
	w.drivers[reader.Library].Send(verb, w.nameClient(reader), strings.Join(listTopics(partitions), ","))
}

func listTopics(partitions []partition) (topics []string) {
	for _, p := range partitions {
		if !slices.Contains(topics, p.Topic) {
			topics = append(topics, p.Topic)
		}
	}
	return topics
}

// startWriting gives each library its own goroutine, so that a blocked driver holds up no other.
func (w *workload) startWriting() (stop func()) {
	ctx, stop := context.WithCancel(w.t.Context())
	for l, driver := range w.drivers {
		go func() {
			ticks := time.Tick(recordInterval)
			for tick := 0; ctx.Err() == nil; tick++ {
				for _, command := range append(w.planRecords(l, tick), w.planLookup(l, tick)...) {
					driver.Send(command)
				}
				<-ticks
			}
		}()
	}
	return stop
}

// countTicksPerRecord keeps the load low, except where losses must be measured finely.
func countTicksPerRecord(writer client) int {
	switch {
	case writer.mayLose():
		return 1
	case writer.Role == transactions:
		return 6
	}
	return 2
}

// findPendingLimit prevents long backlogs, whose pauses would measure only the speed of the machine.
func (w *workload) findPendingLimit(writer client) int {
	switch {
	case writer.Role == transactions, w.trace.Began == 0:
		return 1
	case writer.mayLose():
		return 100 // what queues up at a paused leader is at risk
	}
	return 3
}

func (w *workload) planRecords(l gauge.Library, tick int) (commands []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, f := range w.feeds {
		isTransaction := f.writer.Role == transactions
		switch {
		case f.writer.Library != l, w.hasBrokenDown(f.writer):
			continue
		case len(f.pending) >= w.findPendingLimit(f.writer), tick%countTicksPerRecord(f.writer) != 0:
			continue
		}
		id := len(w.trace.Records)
		rec := record{Writer: f.writer, Partition: f.partition, Key: strconv.Itoa(id), Sent: w.now()}
		verb := "send"
		switch {
		case isTransaction && f.sent%3 == 2:
			verb = "abort"
			rec.Aborts = true
		case isTransaction:
			verb = "commit"
		case f.writer.Role == acksZero:
			verb = "emit"
		case f.compacted && f.sent > 0: // the first key is never updated
			rec.Key = fmt.Sprint("key", f.sent%2)
		}
		f.sent++
		f.pending[id] = true
		w.trace.Records = append(w.trace.Records, rec)
		commands = append(commands, fmt.Sprintf("%s %s %s %d %s %d",
			verb, w.nameClient(f.writer), f.partition.Topic, f.partition.Index, rec.Key, id))
	}
	return commands
}

// suspendLookups returns when no lookup is under way.
func (w *workload) suspendLookups() (resume func()) {
	skip := func(skips bool) {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.skipsLookups = skips
	}
	skip(true)
	w.await(w.findPendingLookups)
	return func() { skip(false) }
}

func (w *workload) findPendingLookups(behind laggards) {
	for c, m := range w.monitors {
		if m.isPending {
			behind[c] = partition{Topic: m.topic}
		}
	}
}

func (w *workload) planLookup(l gauge.Library, tick int) (commands []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	c := client{l, admin}
	m := w.monitors[c]
	if m.isPending || w.skipsLookups || w.hasBrokenDown(c) || tick%int(lookupInterval/recordInterval) != 0 {
		return nil
	}
	m.isPending = true
	w.trace.Lookups[c] = append(w.trace.Lookups[c], lookup{Sent: w.now()})
	return []string{fmt.Sprintf("lookup %s %s %s", w.nameClient(c), m.topic, w.nameClient(client{l, consumer}))}
}

func (w *workload) observe(l gauge.Library, name, line string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.trace.Ended > 0 {
		return
	}
	_, roleName, _ := strings.Cut(name, "_")
	c := client{l, role(roleName)}
	var outcome string
	var index, id int
	_, err := fmt.Sscan(line, &outcome, &index, &id)
	switch {
	case c.Role == admin:
		w.recordLookup(c, outcome == "found", line)
	case outcome == "error":
		w.trace.Errors = append(w.trace.Errors, incident{c, w.now(), line})
	case err != nil || id < 0 || id >= len(w.trace.Records):
		w.t.Errorf("the driver of %s printed %q", l, name+" "+line)
	case outcome == "read":
		p := w.trace.Records[id].Partition
		w.newestRead[c][p] = max(w.newestRead[c][p], id)
		w.trace.Deliveries[c] = append(w.trace.Deliveries[c], delivery{id, w.now()})
	default:
		w.recordOutcome(id, outcome == "acked", line)
	}
}

func (w *workload) recordOutcome(id int, acked bool, line string) {
	i := slices.IndexFunc(w.feeds, func(f *feed) bool { return f.pending[id] })
	if i < 0 {
		return // it came after markEnds, so its writer counts as hung
	}
	f := w.feeds[i]
	delete(f.pending, id)
	if acked {
		f.newestAck = max(f.newestAck, id)
		w.trace.Records[id].Acked = w.now()
	} else {
		w.trace.Errors = append(w.trace.Errors, incident{f.writer, w.now(), line})
	}
}

func (w *workload) recordLookup(c client, isFound bool, line string) {
	m := w.monitors[c]
	m.isPending = false
	if !isFound {
		w.trace.Errors = append(w.trace.Errors, incident{c, w.now(), line})
		return
	}
	latest := &w.trace.Lookups[c][len(w.trace.Lookups[c])-1]
	latest.Found = w.now()
	m.newestFound = latest.Sent
}

// recordLogin takes the outcome of one client of the crowd.
func (w *workload) recordLogin(took time.Duration, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.trace.Logins = append(w.trace.Logins, took)
	if err != nil {
		w.trace.Errors = append(w.trace.Errors, incident{crowd, w.now(), "never got in: " + err.Error()})
	}
}

var crashCause = regexp.MustCompile(`(?m)^(panic|fatal error|\S*(Error|Exception)): .*`)

func (w *workload) recordCrash(l gauge.Library, log string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if cause := crashCause.FindString(log); cause != "" {
		log = cause
	}
	if w.trace.Ended == 0 {
		w.trace.Breakdowns = append(w.trace.Breakdowns, incident{client{l, process}, w.now(), "crashed: " + log})
	}
}

func (w *workload) hasBrokenDown(c client) bool {
	return slices.ContainsFunc(w.trace.Breakdowns, func(b incident) bool {
		return b.Client == c || b.Client == client{c.Library, process}
	})
}

// laggards names a partition for each client that is behind.
type laggards map[client]partition

// await waits until no working client is behind. Those that stay behind count as hung. find runs with w.mu held.
func (w *workload) await(find func(laggards)) {
	deadline := w.now() + hangTimeout
	for w.checkLaggards(find, w.now() > deadline) {
		time.Sleep(pollInterval) // cheaper than a check after every line of output
	}
}

func (w *workload) checkLaggards(find func(laggards), isOverdue bool) (mustWait bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	behind := laggards{}
	find(behind)
	for c, p := range behind {
		switch {
		case w.hasBrokenDown(c):
		case isOverdue:
			text := fmt.Sprintf("hung on %s-%d", p.Topic, p.Index)
			w.trace.Breakdowns = append(w.trace.Breakdowns, incident{c, w.now(), text})
		default:
			mustWait = true
		}
	}
	return mustWait
}

// awaitProgress waits until every client has dealt with a record or a lookup that is sent from now on.
func (w *workload) awaitProgress() {
	w.mu.Lock()
	first := max(1, len(w.trace.Records))
	w.mu.Unlock()
	start := w.now()
	w.await(func(behind laggards) {
		for c, m := range w.monitors {
			if m.newestFound < start {
				behind[c] = partition{Topic: m.topic}
			}
		}
		for _, f := range w.feeds {
			reader := client{f.writer.Library, consumer}
			if f.newestAck < first {
				behind[f.writer] = f.partition
			} else if f.writer.Role == producer && w.newestRead[reader][f.partition] < first {
				behind[reader] = f.partition
			}
		}
	})
}

func (w *workload) awaitOutcomes() {
	w.await(func(behind laggards) {
		w.findPendingLookups(behind)
		for _, f := range w.feeds {
			if len(f.pending) > 0 {
				behind[f.writer] = f.partition
			}
		}
	})
}

func (w *workload) awaitReaders(ends map[partition]int) {
	w.await(func(behind laggards) {
		for reader, partitions := range w.trace.Expected {
			for _, p := range partitions {
				if w.newestRead[reader][p] < ends[p] {
					behind[reader] = p
				}
			}
		}
	})
}

// endWarmUp gives up a run in which a client did not start. The test tries again, and fails if that happens twice.
func (w *workload) endWarmUp() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.trace.Breakdowns) > 0 {
		w.t.Skipf("clients broke down before the day began: %v\ntheir first errors: %v",
			w.trace.Breakdowns, w.trace.Errors[:min(10, len(w.trace.Errors))])
	}
	w.trace.Began = w.now()
}

// markEnds ends the feeds, and adds a last record for each partition that has been written.
func (w *workload) markEnds() (ends map[partition]int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	ends = map[partition]int{}
	for _, f := range w.feeds {
		if f.newestAck >= 0 && ends[f.partition] == 0 {
			ends[f.partition] = len(w.trace.Records)
			w.trace.Records = append(w.trace.Records, record{Partition: f.partition, Sent: w.now()})
		}
	}
	w.feeds = nil
	return ends
}

func (w *workload) finish(copies map[int]int) trace {
	w.mu.Lock()
	defer w.mu.Unlock()
	for id := range w.trace.Records {
		w.trace.Records[id].Copies = copies[id]
	}
	w.trace.Ended = w.now()
	return w.trace
}
