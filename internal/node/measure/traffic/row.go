// Package traffic is the core of a broker's accounting: who causes its load, and who uses each topic.
// It also defines the reports that tools read. Package meter feeds it.
package traffic

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"weir/internal/common/base/escape"
)

// Kind tells applications from the cluster's own traffic. A client id alone never decides it.
type Kind string

// The kinds of clients.
const (
	Application Kind = ""
	Node        Kind = "node" // another node: followers, markers and probes
	Tool        Kind = "tool" // Weir's commands, console, backups and mirrors
)

// Client is a user and a client id. Both have passed through SanitizeName.
type Client struct {
	User string `json:"user"`
	ID   string `json:"id"`
	Kind Kind   `json:"kind,omitempty"`
	// ManyIDs marks the sum of ids that were short-lived, or too light to be kept apart. ID is then empty.
	ManyIDs bool `json:"manyIds,omitempty"`
	// ManyUsers likewise marks a sum over users.
	ManyUsers bool `json:"manyUsers,omitempty"`
}

// Compare orders clients by name.
func (c Client) Compare(o Client) int {
	rank := func(c Client) int {
		switch {
		case c.ManyUsers:
			return 2
		case c.ManyIDs:
			return 1
		}
		return 0
	}
	return cmp.Or(rank(c)-rank(o), cmp.Compare(c.User, o.User), cmp.Compare(c.ID, o.ID), cmp.Compare(c.Kind, o.Kind))
}

const (
	maxNameBytes = 200
	cutMark      = "..."
)

// SanitizeName returns a client's text as short, printable UTF-8. Ordinary names stay as they are.
func SanitizeName(text string) string {
	name := escape.Name(text[:min(len(text), 2*maxNameBytes)])
	if len(name) <= maxNameBytes {
		return name
	}
	return strings.ToValidUTF8(name[:maxNameBytes], "") + cutMark
}

// IsExact reports whether SanitizeName has certainly left a name unchanged, so that a quota can use it.
func IsExact(name string) bool {
	return !strings.HasPrefix(name, `"`) && !strings.HasSuffix(name, cutMark)
}

// Source is a client at one address. The address is empty in a sum over addresses.
type Source struct {
	Client
	Address string `json:"address,omitempty"`
}

// The steps by which light rows lose their names.
const (
	withoutID = iota
	withoutAddress
	withoutUser
	steps
)

func (s Source) generalize(step int) Source {
	s.ID, s.ManyIDs = "", true
	if step >= withoutAddress {
		s.Address = ""
	}
	if step >= withoutUser {
		s.User, s.ManyUsers = "", true
	}
	return s
}

// Counts is what a client has done in some period.
type Counts struct {
	Requests int64 `json:"requests,omitempty"`
	// BusyNanos is the time of work on requests, without waits for records, commits or the client.
	BusyNanos int64 `json:"busyNanos,omitempty"`
	BytesIn   int64 `json:"bytesIn,omitempty"`
	BytesOut  int64 `json:"bytesOut,omitempty"`
	// Written and Read are the bytes of record batches among those.
	Written int64 `json:"written,omitempty"`
	Read    int64 `json:"read,omitempty"`
	// Errors counts the requests with any error code in their response, and those that closed the connection.
	Errors       int64 `json:"errors,omitempty"`
	Throttled    int64 `json:"throttled,omitempty"`
	EmptyFetches int64 `json:"emptyFetches,omitempty"`
	Connects     int64 `json:"connects,omitempty"`
	// NoWaitFetches counts the empty fetches that did not let the broker wait for records.
	NoWaitFetches int64 `json:"noWaitFetches,omitempty"`
	// ErrorCode is one of the errors. A sum takes that of a part with more errors than it has so far.
	ErrorCode int16 `json:"errorCode,omitempty"`
}

// ConnectionClosed is the ErrorCode of a request that closed its connection. It is none of Kafka's.
const ConnectionClosed = -2

// Add adds other counts.
func (c *Counts) Add(o Counts) {
	c.Requests += o.Requests
	c.BusyNanos += o.BusyNanos
	c.BytesIn += o.BytesIn
	c.BytesOut += o.BytesOut
	c.Written += o.Written
	c.Read += o.Read
	if o.Errors > c.Errors {
		c.ErrorCode = o.ErrorCode
	}
	c.Errors += o.Errors
	c.Throttled += o.Throttled
	c.EmptyFetches += o.EmptyFetches
	c.Connects += o.Connects
	c.NoWaitFetches += o.NoWaitFetches
}

// API is the share of one kind of request.
type API struct {
	Key       int16 `json:"key"`
	Requests  int64 `json:"requests"`
	BusyNanos int64 `json:"busyNanos"`
}

// AddAPI adds to the entry with the same key, or appends one.
func AddAPI(list []API, a API) []API {
	for i := range list {
		if list[i].Key == a.Key {
			list[i].Requests += a.Requests
			list[i].BusyNanos += a.BusyNanos
			return list
		}
	}
	return append(list, a)
}

// TopicBytes is the record batches that were written to a topic and read from it.
type TopicBytes struct {
	Topic   string `json:"topic"`
	Written int64  `json:"written,omitempty"`
	Read    int64  `json:"read,omitempty"`
}

func compareTopics(a, b TopicBytes) int {
	return cmp.Or(cmp.Compare(b.Written+b.Read, a.Written+a.Read), cmp.Compare(a.Topic, b.Topic))
}

// Row is the load from one source.
type Row struct {
	Source
	Library     string `json:"library,omitempty"`
	Connections int    `json:"connections,omitempty"`
	Now         Counts `json:"now"`
	// Before is for the report's earlier period.
	Before Counts `json:"before,omitzero"`
	// BeforeLateMs is how much of that period had passed when the source first appeared.
	BeforeLateMs int64 `json:"beforeLateMs,omitempty"`
	// ByPeriod divides Now.Requests among the periods of Report.PeriodsMs.
	ByPeriod [recentPeriods]int64 `json:"byPeriod,omitzero"`
	// APIs and Topics divide Now. They hold only the heaviest entries.
	APIs   []API        `json:"apis,omitempty"`
	Topics []TopicBytes `json:"topics,omitempty"`
}

const maxAPIs, maxRowTopics = 12, 4

func (r *Row) add(o *Row) {
	r.Library = max(r.Library, o.Library)
	r.Connections += o.Connections
	r.Now.Add(o.Now)
	r.AddBefore(o.Before, o.BeforeLateMs)
	for i, requests := range o.ByPeriod {
		r.ByPeriod[i] += requests
	}
	for _, a := range o.APIs {
		r.APIs = AddAPI(r.APIs, a)
		if len(r.APIs) > maxAPIs {
			slices.SortFunc(r.APIs, func(a, b API) int { return cmp.Compare(b.BusyNanos, a.BusyNanos) })
			r.APIs = r.APIs[:maxAPIs]
		}
	}
	for _, t := range o.Topics {
		r.addTopic(t)
	}
}

// AddBefore adds counts that began lateMs into the earlier period.
func (r *Row) AddBefore(c Counts, lateMs int64) {
	if c == (Counts{}) {
		return
	}
	if r.Before == (Counts{}) || lateMs < r.BeforeLateMs {
		r.BeforeLateMs = lateMs
	}
	r.Before.Add(c)
}

func (r *Row) addTopic(t TopicBytes) {
	for i := range r.Topics {
		if r.Topics[i].Topic == t.Topic {
			r.Topics[i].Written += t.Written
			r.Topics[i].Read += t.Read
			return
		}
	}
	if len(r.Topics) < maxRowTopics {
		r.Topics = append(r.Topics, t)
		return
	}
	slices.SortFunc(r.Topics, compareTopics)
	if lightest := &r.Topics[maxRowTopics-1]; compareTopics(t, *lightest) < 0 {
		*lightest = t
	}
}

// rows is a table whose sums survive the eviction of its rows.
type rows map[Source]*Row

func (t rows) find(s Source) *Row {
	r := t[s]
	if r == nil {
		r = &Row{Source: s}
		t[s] = r
	}
	return r
}

func (t rows) generalize(r *Row, step int) {
	if to := r.generalize(step); to != r.Source {
		delete(t, r.Source)
		t.find(to).add(r)
	}
}

// rank returns the rows, the heaviest first.
func (t rows) rank() []*Row {
	return slices.SortedFunc(maps.Values(t), func(a, b *Row) int {
		if a.Now.BusyNanos != b.Now.BusyNanos {
			return cmp.Compare(b.Now.BusyNanos, a.Now.BusyNanos)
		}
		return cmp.Or(cmp.Compare(b.Before.BusyNanos, a.Before.BusyNanos),
			a.Compare(b.Client), cmp.Compare(a.Address, b.Address))
	})
}

// trim adds up the lightest rows until at most limit remain.
func (t rows) trim(limit int) {
	for step := 0; step < steps && len(t) > limit; step++ {
		for _, r := range t.rank()[limit*3/4:] {
			t.generalize(r, step)
		}
	}
}
