package fetch

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/node/metadata/image"
	"weir/internal/node/network/peer"
)

const (
	// doubtLasts is how long a doubt lets requests wait. The controller elects another leader in less, where it can.
	doubtLasts = time.Second
	// pollInterval is how long one poll of the leaders' sockets serves all requests.
	pollInterval = time.Millisecond
)

// doubts tracks which leaders may have died, as far as the fetchers' connections show. Every Metadata request reads
// it, so readers load an immutable map, and only a change takes the lock.
type doubts struct {
	now      func() time.Time
	image    func() *image.Image
	lastPoll atomic.Pointer[time.Time]

	changing sync.Mutex
	leaders  atomic.Pointer[map[int32]leaderState]
}

// leaderState is what is known about one leader.
type leaderState struct {
	peers []Peer // the fetchers' connections, oldest first
	doubt *doubt // nil if there is none
}

// doubt is a sign that a leader's process has ended. It is immutable.
type doubt struct {
	epoch int64 // the leader's broker epoch
	since time.Time
	gone  bool // the process has ended; otherwise it has closed a connection, and a dial will show why
}

// concerns reports whether d, which may be nil, is about this incarnation of a broker.
func (d *doubt) concerns(leader *image.Broker) bool { return d != nil && d.epoch == leader.Epoch }

func newDoubts(now func() time.Time, img func() *image.Image) *doubts {
	d := &doubts{now: now, image: img}
	d.leaders.Store(&map[int32]leaderState{})
	return d
}

func (d *doubts) of(leader int32) *doubt { return (*d.leaders.Load())[leader].doubt }

// update publishes a copy of the map in which one leader has changed.
func (d *doubts) update(leader int32, change func(*leaderState)) {
	d.changing.Lock()
	defer d.changing.Unlock()
	next := maps.Clone(*d.leaders.Load())
	state := next[leader]
	change(&state)
	next[leader] = state
	if len(state.peers) == 0 && state.doubt == nil {
		delete(next, leader)
	}
	d.leaders.Store(&next)
}

// watch offers a connection for polling, until unwatch.
func (d *doubts) watch(leader int32, p Peer) {
	d.update(leader, func(s *leaderState) { s.peers = append(slices.Clone(s.peers), p) })
}

func (d *doubts) unwatch(leader int32, p Peer) {
	d.update(leader, func(s *leaderState) {
		if i := slices.Index(s.peers, p); i >= 0 {
			s.peers = slices.Concat(s.peers[:i], s.peers[i+1:])
		}
	})
}

// clear ends the doubt about a leader. Every response calls it, so it takes no lock unless there is one.
func (d *doubts) clear(leader int32) {
	if d.of(leader) != nil {
		d.update(leader, func(s *leaderState) { s.doubt = nil })
	}
}

// see records how the last request to a leader ended.
func (f *Fetchers) see(leader int32, err error) {
	if err == nil {
		f.doubts.clear(leader)
		return
	}
	f.doubts.noteFailure(leader, err)
}

func (d *doubts) noteFailure(leader int32, err error) {
	b, registered := d.image().Broker(leader)
	gone := peer.IsGone(err)
	suspicious := gone || peer.KindOf(err) == peer.Disconnected
	if !registered || !suspicious {
		d.clear(leader)
		return
	}
	d.update(leader, func(s *leaderState) {
		if !s.doubt.concerns(b) || s.doubt.gone != gone {
			s.doubt = &doubt{epoch: b.Epoch, since: d.now(), gone: gone}
		}
	})
}

// letExpire is called when a fetcher ends, after which nothing might refute that its leader is gone. The doubt itself
// stays for its time, because requests may not yet see the image that replaced the leader.
func (d *doubts) letExpire(leader int32) {
	d.update(leader, func(s *leaderState) {
		if s.doubt != nil {
			s.doubt = &doubt{epoch: s.doubt.epoch, since: s.doubt.since}
		}
	})
}

// poll finds the leaders that have closed a connection before their fetchers have read that. Clients notice at the
// same moment, and ask for metadata at once.
func (d *doubts) poll(now time.Time) {
	last := d.lastPoll.Load()
	if last != nil && now.Sub(*last).Abs() < pollInterval {
		return
	}
	won := d.lastPoll.CompareAndSwap(last, new(now))
	if !won {
		return
	}
	// The interval counts from the end, or after a slow poll the next call would poll again.
	defer func() { d.lastPoll.Store(new(d.now())) }()
	img := d.image()
	for id, state := range *d.leaders.Load() {
		b, registered := img.Broker(id)
		if !registered || state.doubt.concerns(b) || len(state.peers) == 0 {
			continue
		}
		// A process that ends closes all its connections, so one of them is enough.
		if !state.peers[0].Closed() {
			continue
		}
		d.update(id, func(s *leaderState) {
			if !s.doubt.concerns(b) {
				s.doubt = &doubt{epoch: b.Epoch, since: now}
			}
		})
	}
}

// Gone reports whether this node has found that the process of a leader has ended, so that no client should be sent
// there.
func (f *Fetchers) Gone(leader *image.Broker) bool {
	d := f.doubts.of(leader.ID)
	return d.concerns(leader) && d.gone
}

// Doubted reports whether a request for leaders should wait a little: this one has just ended or closed its connection.
func (f *Fetchers) Doubted(leader *image.Broker) bool {
	now := f.o.Clock.Now()
	f.doubts.poll(now)
	d := f.doubts.of(leader.ID)
	return d.concerns(leader) && now.Sub(d.since) < doubtLasts
}
