// Package moving keeps the record of the throttles that weir move has set, and works out the configuration changes that
// set and remove them. It is pure. Unlike a balance.RunRecord, this ledger has no owner: any number of moves run at
// once, and any process may remove what the ended ones have left.
package moving

import (
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"weir/internal/node/metadata/balance"
)

// The records are cluster-wide broker defaults. As in the run record, everything is in their names:
//
//	copy.STARTED.RATE.ENTRY                         a move between brokers; ENTRY is as in the runRecord
//	disk.STARTED.RATE.BROKER.PARTITION.HEX.TOPIC    a move to the log directory HEX
//	rate.LIMIT.BYTES                                a cluster-wide rate where there was none
//	replaced.LIMIT.BYTES.BEFORE.BROKER              a rate in place of someone else's; BROKER may be "all"
const (
	diskRecord     = "disk"
	replacedRecord = "replaced"
	allBrokers     = "all"
)

// Limit is one of a broker's three throttles.
type Limit string

// The limits.
const (
	Sending      = Limit(balance.LeaderSide)
	Receiving    = Limit(balance.FollowerSide)
	BetweenDisks = Limit(balance.DiskSide)
)

// Key is the broker key that holds the rate.
func (l Limit) Key() string { return balance.Side(l).RateKey() }

// Ledger is what weir move has changed and not yet undone.
type Ledger struct {
	Copies    []Copy
	Disks     []DiskCopy
	RunRecord balance.RunRecord // of the balancing run beside it

	rates    []rate
	defaults map[string]string
}

// Start is when and how a move began.
type Start struct {
	Unix int64 // seconds
	Rate int64 // bytes per second
}

func (s Start) key(record string, rest ...string) string {
	return balance.MoveKey(append([]string{record, fmt.Sprint(s.Unix), fmt.Sprint(s.Rate)}, rest...)...)
}

// Copy is a throttled move between brokers.
type Copy struct {
	balance.Entry
	Start
	name string
}

// DiskCopy is a throttled move to a log directory.
type DiskCopy struct {
	balance.Replica
	Dir string
	Start
}

func (d DiskCopy) name() string {
	return d.key(diskRecord, fmt.Sprint(d.Broker), fmt.Sprint(d.Partition), hex.EncodeToString([]byte(d.Dir)), d.Topic)
}

type rate struct {
	limit         Limit
	broker        string // "" for the default of all
	bytes, before string
}

func (r rate) name() string {
	switch {
	case r.before == "" && r.broker == "":
		return balance.MoveKey(balance.RateRecord, string(r.limit), r.bytes)
	case r.broker == "":
		r.broker = allBrokers
	}
	return balance.MoveKey(replacedRecord, string(r.limit), r.bytes, r.before, r.broker)
}

// Read finds the ledger among the cluster-wide broker defaults. It ignores records that it does not understand.
func Read(defaults map[string]string) (Ledger, error) {
	runRecord, err := balance.ReadRunRecord(defaults)
	l := Ledger{RunRecord: runRecord, defaults: defaults}
	for _, key := range slices.Sorted(maps.Keys(defaults)) {
		text, ok := strings.CutPrefix(key, balance.MoveKey())
		if !ok {
			continue
		}
		switch record, rest, _ := strings.Cut(text, "."); record {
		case balance.CopyRecord:
			l.addCopy(key, strings.SplitN(rest, ".", 3))
		case diskRecord:
			l.addDisk(key, strings.SplitN(rest, ".", 6))
		case balance.RateRecord, replacedRecord:
			l.addRate(key, strings.Split(rest, "."))
		}
	}
	return l, err
}

func (l *Ledger) addCopy(key string, f []string) {
	if len(f) != 3 {
		return
	}
	j, err := balance.ReadRunRecord(map[string]string{balance.RunRecordPrefix + f[2]: ""})
	if err == nil && len(j.Moves) == 1 {
		l.Copies = append(l.Copies, Copy{j.Moves[0], Start{parse(f[0]), parse(f[1])}, key})
	}
}

func (l *Ledger) addDisk(key string, f []string) {
	if len(f) != 6 {
		return
	}
	dir, err := hex.DecodeString(f[4])
	id := balance.ID{Topic: f[5], Partition: int32(parse(f[3]))}
	d := DiskCopy{balance.Replica{ID: id, Broker: int32(parse(f[2]))}, string(dir), Start{parse(f[0]), parse(f[1])}}
	if err == nil && d.name() == key {
		l.Disks = append(l.Disks, d)
	}
}

func (l *Ledger) addRate(key string, f []string) {
	f = append(f, "", "", "")
	r := rate{limit: Limit(f[0]), bytes: f[1], before: f[2], broker: strings.TrimPrefix(f[3], allBrokers)}
	if r.name() == key && slices.Contains([]Limit{Sending, Receiving, BetweenDisks}, r.limit) {
		l.rates = append(l.rates, r)
	}
}

// parse returns -1 for what is no number.
func parse(text string) int64 {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return -1
	}
	return n
}

// Empty reports whether nothing is left to undo.
func (l Ledger) Empty() bool { return len(l.Copies)+len(l.Disks)+len(l.rates) == 0 }

// Default returns a cluster-wide rate as text, or "" if there is none.
func (l Ledger) Default(limit Limit) string { return l.defaults[limit.Key()] }

// Brokers returns the brokers whose own rates have been set or replaced, in order.
func (l Ledger) Brokers() (ids []int32) {
	for _, r := range l.rates {
		if r.broker != "" {
			ids = append(ids, int32(parse(r.broker)))
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// HasSet reports whether a rate is that of weir move or of the balancing run.
func (l Ledger) HasSet(r balance.Rate) bool {
	broker := ""
	if r.Source == balance.OnBroker {
		broker = fmt.Sprint(r.Broker)
	}
	isRecorded := slices.ContainsFunc(l.rates, func(own rate) bool {
		return own.limit == Limit(r.Side) && own.broker == broker && parse(own.bytes) == r.Bytes
	})
	return isRecorded || r.Source == balance.OnCluster && !l.RunRecord.ForeignRate(l.defaults, r.Side)
}
