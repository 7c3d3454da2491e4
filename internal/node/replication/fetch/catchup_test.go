package fetch

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/node/replication/follower"
)

const (
	// coldRead is how long a sessionLeader takes for a response from the middle of a log. All times here are virtual.
	coldRead = 200 * time.Millisecond
	endless  = 1 << 40
)

// sessionLeader leads all partitions of t1, and sends one record of each in a response. Like Apache Kafka, it holds a
// fetch until a partition of its session has records.
type sessionLeader struct {
	t  *testing.T
	mu sync.Mutex

	parts       map[int32]*ledPartition
	changed     chan struct{}
	connections int
	sessions    int
	fetches     int

	commitsOnFetch bool          // the high watermark is the fetch offset instead of the log end
	extraDelay     time.Duration // of a response from the middle of a log
}

type ledPartition struct {
	end      int64
	fetched  int64  // the follower's last fetch offset
	client   string // that has last fetched it
	moves    int    // from one client to another
	inFlight bool
	padding  int // bytes in each record
}

func (p ledPartition) isCatchingUp() bool { return strings.HasSuffix(p.client, "-catch-up") }

type leaderSession struct {
	*sessionLeader
	client  string
	offsets map[int32]int64
}

func (l *sessionLeader) connect(_ int32, client string) Peer {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.connections++
	return &leaderSession{l, client, map[int32]int64{}}
}

func (l *sessionLeader) write(partition int32, count int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.parts[partition].end += count
	close(l.changed)
	l.changed = make(chan struct{})
}

func (l *sessionLeader) get(partition int32) ledPartition {
	synctest.Wait()
	l.mu.Lock()
	defer l.mu.Unlock()
	return *l.parts[partition]
}

// requirePromptCopies writes to a partition for two seconds, and requires that no write waits for another fetch.
func (l *sessionLeader) requirePromptCopies(partition int32) {
	l.t.Helper()
	for range 2 * time.Second / handOffWait {
		l.write(partition, 1)
		time.Sleep(handOffWait)
		if p := l.get(partition); p.fetched != p.end {
			l.t.Fatalf("a write still waits: %+v", p)
		}
	}
}

// requireRest requires that one connection and its session remain, and that its fetches wait as long as configured.
func (l *sessionLeader) requireRest() {
	l.t.Helper()
	time.Sleep(2 * time.Second)
	fetches := l.countFetches(time.Second)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.connections != 1 || l.sessions != 1 || fetches > 3 {
		l.t.Errorf("%d connections, %d sessions and %d fetches in a second", l.connections, l.sessions, fetches)
	}
}

func (l *sessionLeader) countFetches(during time.Duration) int {
	l.mu.Lock()
	before := l.fetches
	l.mu.Unlock()
	time.Sleep(during)
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.fetches - before
}

func (s *leaderSession) Closed() bool { return false }

func (s *leaderSession) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.connections--
}

func (s *leaderSession) Do(ctx context.Context, r kmsg.Request) (kmsg.Response, error) {
	req := r.(*kmsg.FetchRequest)
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case req.SessionEpoch == -1:
		s.sessions--
		return req.ResponseKind(), nil
	case req.SessionID == 0:
		s.sessions++
	case req.SessionEpoch == 0:
		clear(s.offsets)
	}
	s.begin(req)
	waiting, cancel := context.WithTimeout(ctx, time.Duration(req.MaxWaitMillis)*time.Millisecond)
	defer cancel()
	res, backlog := s.read()
	for isBelowMinBytes(req, res) && waiting.Err() == nil {
		changed := s.changed
		s.mu.Unlock()
		select {
		case <-changed:
		case <-waiting.Done():
		}
		s.mu.Lock()
		res, backlog = s.read()
	}
	if backlog > 1 {
		delay := coldRead + s.extraDelay
		s.mu.Unlock()
		time.Sleep(delay) // virtual
		s.mu.Lock()
	}
	for id := range s.offsets {
		s.parts[id].inFlight = false
	}
	return res, ctx.Err()
}

func isBelowMinBytes(req *kmsg.FetchRequest, res *kmsg.FetchResponse) bool {
	bytes, _ := follower.CountRecordBytes(res)
	return bytes < int(req.MinBytes)
}

func (s *leaderSession) begin(req *kmsg.FetchRequest) {
	s.fetches++
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			s.offsets[p.Partition] = p.FetchOffset
		}
	}
	for _, t := range req.ForgottenTopics {
		for _, id := range t.Partitions {
			delete(s.offsets, id)
		}
	}
	for id, offset := range s.offsets {
		p := s.parts[id]
		if p.inFlight {
			s.t.Errorf("%s and %s fetch partition %d at once", p.client, s.client, id)
		}
		if p.client != "" && p.client != s.client {
			p.moves++
		}
		p.inFlight, p.client, p.fetched = true, s.client, offset
	}
}

func (s *leaderSession) read() (res *kmsg.FetchResponse, backlog int64) {
	rows := kmsg.FetchResponseTopic{TopicID: t1}
	for id, offset := range s.offsets {
		row := kmsg.NewFetchResponseTopicPartition()
		row.Partition, row.HighWatermark, row.LogStartOffset = id, s.parts[id].end, 0
		if offset < row.HighWatermark {
			o := batch.NewOptions()
			o.BaseOffset, o.LeaderEpoch = offset, 3
			b := batch.NewBuilder(o)
			b.Append(time.Now().UnixMilli(), nil, make([]byte, 1+s.parts[id].padding), nil)
			row.RecordBatches = b.Build()
		}
		backlog = max(backlog, row.HighWatermark-offset)
		if s.commitsOnFetch {
			row.HighWatermark = offset
		}
		rows.Partitions = append(rows.Partitions, row)
	}
	return &kmsg.FetchResponse{SessionID: 7, Topics: []kmsg.FetchResponseTopic{rows}}, backlog
}

// initialState is a partition's log end at the leader, and whether the empty follower is in its ISR.
type initialState struct {
	end   int64
	inISR bool
}

func followSessions(t *testing.T, partitions []initialState, test func(*testing.T, *env, *sessionLeader)) {
	followSessionsAfter(t, func(*env, *sessionLeader) {}, partitions, test)
}

// followSessionsAfter lets prepare change both brokers before the first fetch.
func followSessionsAfter(
	t *testing.T, prepare func(*env, *sessionLeader), partitions []initialState,
	test func(*testing.T, *env, *sessionLeader),
) {
	follow(t, func(t *testing.T, e *env, _ *fakeLeader) {
		l := &sessionLeader{t: t, parts: map[int32]*ledPartition{}, changed: make(chan struct{})}
		prepare(e, l)
		e.connect = l.connect
		changes := []records.Metadata{topic("a", t1)}
		for i, p := range partitions {
			l.parts[int32(i)] = &ledPartition{end: p.end}
			changes = append(changes, part(t1, int32(i), 2, 3, 2, self), changeISR(int32(i), p.inISR))
		}
		e.replay(changes...)
		synctest.Wait()
		test(t, e, l)
	})
}

func changeISR(partition int32, member bool) records.Metadata {
	change := records.NewPartitionChangeRecord()
	change.TopicID, change.PartitionID, change.ISR = t1, partition, []int32{2}
	if member {
		change.ISR = append(change.ISR, self)
	}
	return &change
}

func TestACopyDoesNotDelayReplicasInSync(t *testing.T) {
	followSessions(t, []initialState{{inISR: true}, {end: 10}}, func(t *testing.T, _ *env, l *sessionLeader) {
		l.requirePromptCopies(0)
		if p := l.get(1); p.fetched != p.end {
			t.Errorf("the copy has not finished beside the writes: %+v", p)
		}
		l.requireRest()
	})
}

func TestSmallReplicasLeaveACopyBeforeTheLeaderWaitsForThem(t *testing.T) {
	followSessions(t, []initialState{{end: 1}, {}, {end: endless}}, func(t *testing.T, _ *env, l *sessionLeader) {
		time.Sleep(coldRead + handOffWait)
		l.requirePromptCopies(0)
		l.requirePromptCopies(1)
		if p := l.get(2); !p.isCatchingUp() || p.moves != 0 {
			t.Errorf("the large replica: %+v", p)
		}
	})
}

func TestJoiningTheISRDoesNotWaitForAHeldFetch(t *testing.T) {
	for name, changes := range map[string][]records.Metadata{
		"in the same epoch": {changeISR(1, true)},
		"in a new epoch":    {changeISR(1, true), elect(t1, 1, 2)},
	} {
		t.Run(name, func(t *testing.T) {
			followSessions(t, []initialState{{inISR: true}, {}}, func(t *testing.T, e *env, l *sessionLeader) {
				e.replay(changes...)
				l.requirePromptCopies(1)
				if p := l.get(1); p.isCatchingUp() || p.moves != 1 {
					t.Errorf("after joining: %+v", p)
				}
				l.requireRest()
			})
		})
	}
}

func TestWhenAReplicaFallsBehind(t *testing.T) {
	for name, c := range map[string]struct {
		before, after bool // in the ISR
		burst         int64
		moves         int
	}{
		"a member stays":                {true, true, endless, 0},
		"it leaves the ISR":             {true, false, endless, 1},
		"bursts while it joins":         {false, false, maxShortResponses, 0},
		"it loses touch while it joins": {false, false, endless, 1},
	} {
		t.Run(name, func(t *testing.T) {
			followSessions(t, []initialState{{end: 1, inISR: c.before}}, func(t *testing.T, e *env, l *sessionLeader) {
				earlier := l.get(0).moves
				e.replay(changeISR(0, c.after))
				for range 3 {
					l.write(0, c.burst)
					time.Sleep(2 * maxShortResponses * coldRead)
				}
				if p := l.get(0); p.moves-earlier != c.moves || p.isCatchingUp() != (c.moves == 1) {
					t.Errorf("got %+v, want %d moves after the first %d", p, c.moves, earlier)
				}
			})
		})
	}
}

func TestACancelledHandoffLeavesNothingBehind(t *testing.T) {
	for name, change := range map[string]records.Metadata{
		"it joins again": changeISR(1, true),
		"it leads":       elect(t1, 1, self),
		"a new epoch":    elect(t1, 1, 2),
	} {
		t.Run(name, func(t *testing.T) {
			members := []initialState{{inISR: true}, {inISR: true}}
			followSessions(t, members, func(_ *testing.T, e *env, l *sessionLeader) {
				e.replay(changeISR(1, false))
				synctest.Wait()
				e.replay(changeISR(1, true), change)
				l.requireRest()
			})
		})
	}
}

// An empty log that starts above zero is reset at the start of an epoch, but here the leader has already seen it.
func TestAHandoffKeepsTheLog(t *testing.T) {
	follow(t, func(t *testing.T, e *env, l *fakeLeader) {
		l.produce("a", "b")
		l.start = 2
		e.replay(topic("a", t1), part(t1, 0, 2, 3, 2, self), changeISR(0, false))
		synctest.Wait()
		l.fail(context.DeadlineExceeded) // after the fetch under way, so that nothing could restore the log
		time.Sleep(time.Second)
		e.fetchers.mu.Lock()
		moved := e.fetchers.set[fetcherKey{leader: 2}] != nil
		e.fetchers.mu.Unlock()
		if end := e.get(t1, 0).Log().LogEnd(); !moved || end != 2 {
			t.Errorf("moved: %t, log end %d", moved, end)
		}
	})
}
