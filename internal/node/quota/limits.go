package quota

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"
)

// Kind is what a client quota limits.
type Kind uint8

// The kinds of client quotas.
const (
	Produce  Kind = iota // bytes of requests per second
	Fetch                // bytes of responses per second
	Request              // percent of one thread's time
	Mutation             // partitions created or deleted per second
	Kinds                // the number of kinds
)

// String returns the kind's key in AlterClientQuotas.
func (k Kind) String() string {
	return [Kinds]string{"producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate"}[k]
}

// Client is the sender of a request: the name of its principal, and its client id.
type Client struct {
	User string
	ID   string
}

// Match is how an entity refers to users, or to client ids.
type Match uint8

// The ways to match.
const (
	Absent  Match = iota // not part of the entity: all share the quota
	Default              // each one separately
	Named
)

// Level is the form of an entity.
type Level struct {
	User Match
	ID   Match
}

// precedence lists the levels from the most specific to the least.
func precedence() [8]Level {
	return [...]Level{
		{Named, Named}, {Named, Default}, {Named, Absent},
		{Default, Named}, {Default, Default}, {Default, Absent},
		{Absent, Named}, {Absent, Default},
	}
}

// keep returns the names of c that the level matches at least as closely as least.
func (l Level) keep(c Client, least Match) Client {
	if l.User < least {
		c.User = ""
	}
	if l.ID < least {
		c.ID = ""
	}
	return c
}

// Limits holds the configured quotas of one kind. The zero value has none. It may be read concurrently once it is filled.
type Limits struct {
	byLevel [Named + 1][Named + 1]map[Client]float64
}

// Set adds the limit of an entity. Only the names that the level marks as Named are used.
func (l *Limits) Set(level Level, names Client, limit float64) {
	m := &l.byLevel[level.User][level.ID]
	if *m == nil {
		*m = map[Client]float64{}
	}
	(*m)[level.keep(names, Named)] = limit
}

// Quota is the limit that applies to a client, and the group of clients that shares it.
type Quota struct {
	Limit float64
	group group
	user  string
	named bool // the group is spelled out in the configuration, so clients cannot invent more of them
}

// group identifies the clients whose usage is added up.
type group struct {
	Client
	overflow bool // see Ledger
}

// Find returns the quota of a client. As in Kafka, an empty name matches no entity, not even a default.
func (l *Limits) Find(c Client) (Quota, bool) {
	for _, level := range precedence() {
		m := l.byLevel[level.User][level.ID]
		if m == nil || level.User != Absent && c.User == "" || level.ID != Absent && c.ID == "" {
			continue
		}
		if limit, ok := m[level.keep(c, Named)]; ok {
			c = Client{User: shorten(c.User), ID: shorten(c.ID)}
			named := level.User != Default && level.ID != Default
			return Quota{Limit: limit, group: group{Client: level.keep(c, Default)}, user: c.User, named: named}, true
		}
	}
	return Quota{}, false
}

// shorten bounds the memory that a name takes in a Ledger: a client id may have 32 KiB. Metrics show the result.
func shorten(name string) string {
	const longest, kept = 128, 90
	if len(name) <= longest {
		return name
	}
	sum := sha256.Sum256([]byte(name))
	return strings.ToValidUTF8(name[:kept], "") + "..." + hex.EncodeToString(sum[:16])
}
