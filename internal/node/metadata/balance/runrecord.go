package balance

import (
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"weir/internal/common/base/meaning"
)

// RunRecordPrefix begins the run record's keys among the cluster-wide broker defaults. Brokers store keys that they do
// not know but hide their values, so everything is in the names:
//
//	owner.OWNER
//	leaving.BROKER
//	cordon.BROKER.xHEX                                 the earlier value of cordoned.log.dirs
//	rate.SIDE.BYTES
//	move.PARTITION.FROM.TO.LEADERS.FOLLOWERS.TOPIC     lists of broker ids, joined by "-"
const RunRecordPrefix = meaning.BalancingPrefix

// Owner identifies the process that drives a run.
type Owner string

// Controller owns automatic runs, whichever node is the active controller.
const Controller Owner = "controller"

// Side is one end of a throttled copy.
type Side string

// The sides.
const (
	LeaderSide   Side = "leader"
	FollowerSide Side = "follower"
	DiskSide     Side = "disk" // both ends of a copy between a broker's disks
)

// RateKey is the broker key that holds the side's rate.
func (s Side) RateKey() string {
	switch s {
	case LeaderSide:
		return "leader.replication.throttled.rate"
	case FollowerSide:
		return "follower.replication.throttled.rate"
	}
	return "replica.alter.log.dirs.io.max.bytes.per.second"
}

// ReplicasKey is the topic key that lists the side's throttled replicas.
func (s Side) ReplicasKey() string { return string(s) + ".replication.throttled.replicas" }

// RunRecord records what a run has changed, so that any process can finish or undo exactly that. An entry is written
// before its change and deleted after the change is undone.
type RunRecord struct {
	Owners  []Owner // several only if processes started at the same moment
	Leaving []int32
	Cordons []Cordon
	Moves   []Entry
	rates   []rate
	keys    []string
}

// Cordon is a broker that the run has cordoned.
type Cordon struct {
	Broker int32
	Before string // its dynamic cordoned.log.dirs; "" for none
}

// Entry is a started move, without its size, and the brokers that the run added to the topic's throttle lists.
type Entry struct {
	Move
	leaders   []int32
	followers []int32
}

type rate struct {
	side  Side
	bytes string
}

// Empty reports whether no run is recorded.
func (rec RunRecord) Empty() bool { return len(rec.keys) == 0 }

// OwnedBy reports whether o drives the run. Of several owners the first in sort order wins.
func (rec RunRecord) OwnedBy(o Owner) bool { return len(rec.Owners) > 0 && rec.Owners[0] == o }

// ReadRunRecord finds the run record among the cluster-wide broker defaults.
func ReadRunRecord(defaults map[string]string) (RunRecord, error) {
	var rec RunRecord
	for _, key := range slices.Sorted(maps.Keys(defaults)) {
		if text, ok := strings.CutPrefix(key, RunRecordPrefix); ok {
			if rec.add(strings.SplitN(text, ".", 7)) != key {
				return RunRecord{}, fmt.Errorf(
					"the broker default %.300q is not a balancing record; delete it with weir configs", key)
			}
			rec.keys = append(rec.keys, key)
		}
	}
	return rec, nil
}

// add parses one entry and returns its key, which differs from the input if that was malformed.
func (rec *RunRecord) add(f []string) string {
	if len(f) < 2 {
		return ""
	}
	switch number := parseIDs(f[1]); {
	case f[0] == "owner":
		rec.Owners = append(rec.Owners, Owner(f[1]))
		return Owner(f[1]).key()
	case f[0] == "rate" && len(f) == 3 && (Side(f[1]) == LeaderSide || Side(f[1]) == FollowerSide):
		r := rate{Side(f[1]), f[2]}
		rec.rates = append(rec.rates, r)
		return r.key()
	case len(number) != 1:
	case f[0] == "leaving":
		rec.Leaving = append(rec.Leaving, number[0])
		return leavingKey(number[0])
	case f[0] == "cordon" && len(f) == 3:
		if before, err := hex.DecodeString(strings.TrimPrefix(f[2], "x")); err == nil {
			c := Cordon{number[0], string(before)}
			rec.Cordons = append(rec.Cordons, c)
			return c.key()
		}
	case f[0] == "move" && len(f) == 7 && f[2] != "" && f[3] != "" && f[6] != "":
		e := Entry{Move{ID: ID{Topic: f[6], Partition: number[0]}, From: parseIDs(f[2]), To: parseIDs(f[3])}, parseIDs(f[4]), parseIDs(f[5])}
		rec.Moves = append(rec.Moves, e)
		return e.key()
	}
	return ""
}

func leavingKey(id int32) string { return fmt.Sprintf("%sleaving.%d", RunRecordPrefix, id) }

// lint: the rest of a run record's key is its data, which RunRecord.add parses
func (o Owner) key() string { return RunRecordPrefix + "owner." + string(o) }

func (r rate) key() string { return fmt.Sprintf("%srate.%s.%s", RunRecordPrefix, r.side, r.bytes) }

func (c Cordon) key() string {
	return fmt.Sprintf("%scordon.%d.x%x", RunRecordPrefix, c.Broker, c.Before)
}

func (e Entry) key() string {
	return fmt.Sprintf("%smove.%d.%s.%s.%s.%s.%s", RunRecordPrefix, e.Partition,
		joinIDs(e.From), joinIDs(e.To), joinIDs(e.leaders), joinIDs(e.followers), e.Topic)
}

func joinIDs(ids []int32) string {
	words := make([]string, len(ids))
	for i, id := range ids {
		words[i] = strconv.Itoa(int(id))
	}
	return strings.Join(words, "-")
}

// parseIDs returns nil for a malformed list.
func parseIDs(text string) (ids []int32) {
	for word := range strings.SplitSeq(text, "-") {
		id, err := strconv.ParseInt(word, 10, 32)
		if err != nil {
			return nil
		}
		ids = append(ids, int32(id))
	}
	return ids
}
