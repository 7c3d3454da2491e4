package traffic

import (
	"cmp"
	"encoding/json"
	"errors"
	"iter"
	"slices"

	"weir/internal/common/protocol/uuid"
)

const (
	// maxActivityUsers bounds the writers of one topic, and its readers.
	maxActivityUsers = 8
	// maxUsers bounds them in all topics together.
	maxUsers = 12_000
)

// window holds the bytes of the recent periods.
type window struct {
	number int64                // of the newest period with bytes
	bytes  [recentPeriods]int64 // the newest first
}

func (w *window) add(number, bytes int64) {
	var shifted [recentPeriods]int64
	copy(shifted[min(number-w.number, recentPeriods):], w.bytes[:])
	shifted[0] += bytes
	w.number, w.bytes = number, shifted
}

func (w window) sum(number int64) (total int64) {
	w.add(number, 0)
	for _, n := range w.bytes {
		total += n
	}
	return total
}

type user struct {
	client Client
	last   ClockReading
	window
}

// activity is a topic's writing or its reading.
type activity struct {
	isUsed  bool
	omitted bool // users have been forgotten
	last    ClockReading
	window
	users []*user
}

type topic struct {
	name          string
	sinceMs       int64 // when this broker first saw it
	writes, reads activity
	offences      *offences // nil until there is one
}

func (t *Table) findTopic(id uuid.UUID, name string, now ClockReading) *topic {
	found := t.topics[id]
	if found == nil {
		found = &topic{sinceMs: now.MonotonicMs}
		t.topics[id] = found
	}
	if found.name == "" {
		found.name = name
	}
	return found
}

func (t *Table) recordAccess(c Client, access Access, transfer Transfer, now ClockReading) {
	used := t.findTopic(access.Topic, transfer.Name, now)
	s := &used.reads
	if access.Write {
		s = &used.writes
	}
	s.add(t.number, transfer.Bytes)
	if transfer.Passive {
		return
	}
	t.uses++
	s.isUsed, s.last = true, now
	i := slices.IndexFunc(s.users, func(u *user) bool { return u.client == c })
	if i < 0 {
		i = len(s.users)
		s.users = append(s.users, &user{client: c})
		t.users++
	}
	s.users[i].last = now
	s.users[i].add(t.number, transfer.Bytes)
	if len(s.users) > maxActivityUsers {
		slices.SortFunc(s.users, t.compareUsers)
		s.users, s.omitted = slices.Delete(s.users, maxActivityUsers, len(s.users)), true
		t.users--
	}
	if t.users > maxUsers {
		t.forgetUsers()
	}
}

// CountUses returns a number that grows with each use of a topic.
func (t *Table) CountUses() int64 { return t.uses }

// compareUsers puts the heaviest first, and then the most recent.
func (t *Table) compareUsers(a, b *user) int {
	return cmp.Or(cmp.Compare(b.sum(t.number), a.sum(t.number)), cmp.Compare(b.last.MonotonicMs, a.last.MonotonicMs))
}

func (t *Table) activities(yield func(*activity) bool) {
	for _, used := range t.topics {
		if !yield(&used.writes) || !yield(&used.reads) {
			return
		}
	}
}

// forgetUsers keeps the names of half of maxUsers. The topics keep their last uses.
func (t *Table) forgetUsers() {
	all := make([]*user, 0, t.users)
	for s := range t.activities {
		all = append(all, s.users...)
	}
	slices.SortFunc(all, t.compareUsers)
	t.users = min(len(all), maxUsers/2)
	kept := make(map[*user]bool, t.users)
	for _, u := range all[:t.users] {
		kept[u] = true
	}
	for s := range t.activities {
		before := len(s.users)
		s.users = slices.DeleteFunc(s.users, func(u *user) bool { return !kept[u] })
		s.omitted = s.omitted || len(s.users) < before
		if len(s.users) == 0 {
			s.users = nil
		}
	}
}

// SetTopics begins to watch new topics, and forgets deleted ones.
func (t *Table) SetTopics(all iter.Seq2[uuid.UUID, string], exists func(uuid.UUID) bool, now ClockReading) {
	for id, name := range all {
		t.findTopic(id, name, now)
	}
	for id, used := range t.topics {
		if !exists(id) {
			t.users -= len(used.writes.users) + len(used.reads.users)
			if used.offences != nil {
				t.offenders -= len(used.offences.offenders)
			}
			delete(t.topics, id)
		}
	}
}

// SetBrokers notes the registered brokers. One that leaves takes its evidence with it, so watching begins again.
func (t *Table) SetBrokers(ids []int32, now ClockReading) {
	if slices.ContainsFunc(t.brokers, func(id int32) bool { return !slices.Contains(ids, id) }) {
		t.sinceMs = now.MonotonicMs
	}
	t.brokers = ids
}

// ListTopics returns the heaviest topics, for Report.Topics.
func (t *Table) ListTopics() []TopicBytes {
	var list []TopicBytes
	for _, used := range t.topics {
		if b := (TopicBytes{used.name, used.writes.sum(t.number), used.reads.sum(t.number)}); b.Written+b.Read > 0 {
			list = append(list, b)
		}
	}
	slices.SortFunc(list, compareTopics)
	return list[:min(len(list), maxReportTopics)]
}

// Last is when something last happened.
type Last struct {
	// AgeMs counts only time in which the broker ran, on its monotonic clock. So it is never too large.
	AgeMs int64 `json:"ageMs"`
	// WallMs is for display.
	WallMs int64 `json:"wallMs"`
}

// User is a writer or a reader of a topic.
type User struct {
	Client
	Last           Last    `json:"last"`
	BytesPerSecond float64 `json:"bytesPerSecond,omitempty"`
}

// Activity is the writing or the reading of a topic. A consumer that waits for records counts as a reader.
type Activity struct {
	// Last is nil if no use is known.
	Last  *Last  `json:"last,omitempty"`
	Users []User `json:"users,omitempty"`
	// Omitted means that there have been more users than are listed.
	Omitted bool `json:"omitted,omitempty"`
}

// TopicUse is what a broker knows about the use of a topic.
type TopicUse struct {
	// WatchedMs is for how long no use can have gone unnoticed. It is measured like Last.AgeMs.
	WatchedMs int64    `json:"watchedMs"`
	Writes    Activity `json:"writes,omitzero"`
	Reads     Activity `json:"reads,omitzero"`
	Offences  Offences `json:"offences,omitzero"`
}

// DescribeTopic returns the use of a topic.
func (t *Table) DescribeTopic(id uuid.UUID, now ClockReading) TopicUse {
	used := t.topics[id]
	if used == nil {
		return TopicUse{}
	}
	return TopicUse{
		WatchedMs: now.MonotonicMs - max(t.sinceMs, used.sinceMs),
		Writes:    t.describeActivity(&used.writes, now), Reads: t.describeActivity(&used.reads, now),
		Offences: used.describeOffences(now),
	}
}

func (t *Table) describeActivity(s *activity, now ClockReading) Activity {
	if !s.isUsed {
		return Activity{}
	}
	describe := func(m ClockReading) Last { return Last{now.MonotonicMs - m.MonotonicMs, m.WallMs} }
	seconds := float64(max(now.MonotonicMs-t.recent[0].startMs, 1)) / 1000
	described := Activity{Last: new(describe(s.last)), Omitted: s.omitted}
	for _, u := range s.users {
		described.Users = append(described.Users, User{u.client, describe(u.last), float64(u.sum(t.number)) / seconds})
	}
	return described
}

// HideUsers removes the names of users and clients.
func (u *TopicUse) HideUsers() {
	for _, s := range []*Activity{&u.Writes, &u.Reads} {
		s.Users, s.Omitted = nil, s.Last != nil
	}
	for i := range u.Offences.Offenders {
		u.Offences.Offenders[i].Client = Client{ManyIDs: true, ManyUsers: true}
	}
}

// ParseTopicUse decodes a broker's TopicUse.
func ParseTopicUse(text string) (TopicUse, error) {
	var u TopicUse
	if err := json.Unmarshal([]byte(text), &u); err != nil {
		return TopicUse{}, err
	}
	if u.WatchedMs < 0 {
		return TopicUse{}, errors.New("the report has a negative time")
	}
	return u, nil
}
