package sim

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Counters is how often what happened in a run, or in many.
type Counters struct {
	Truncations    int // of a partition to where its leader's epoch ended
	Shrinks        int // the ISR shrank while an AlterPartition was in flight
	Expands        int // it grew meanwhile
	Unclean        int // elections
	Lost           int // restarts after which a log lacked what was not synced
	Snapshots      int // fetched from another node
	Transactions   int // of metadata, left open by a controller and aborted by the next
	Crashes, Cuts  int // processes, power
	Elections      int // of the quorum
	Acked, Read    int // batches
	Steps, Parted  int
	Stopped, Disks int // clean stops, failed disks
	Full           int // disks for a while
	Committed      int // transactions of workers, as they know
	Zombies        int // workers that died or hung
	Shown          int // batches read with read_committed
	Runs           int // with workers
	Blackouts      int
	Wipes          int
	Rollbacks      int
	OneWay         int
	Delays         int
	ClockSteps     int
	Deletions      int

	ReplayedRecords int

	Deposed        int
	Standing       int
	Lossless       int
	Forks          int
	Incremental    int
	ExtraFetches   int
	Silences       int
	Handovers      int
	PartialFaults  int
	Replaced       int
	Hiccups        int
	SiteFaults     int
	SiteLosses     int
	OneSite        int
	ShareRuns      int
	ShareConfirmed int
	ShareExhausted int
	ShareMoved     int
	SharePruned    int
	Letters        int
	LettersTwice   int
	LettersLeft    int

	Points, ExpiredPoints, KilledBackups int

	ManualDrains, AutomaticDrains, DeathsInDrains, ThrottledDrains int

	Overlapping int // compactions
	Resumed     int // logs

	JournalReplays, JournalWraps int // journal files that a start has found in use, and in use for a second time

	Compactions, Repairs, Reindexed, ScrubPasses, Moves int
	Flips, LostDisks, Restores, Tripped                 int
	Absences, WrongClocks                               int

	Uploads, LocalDeletions, RemoteReads, RemoteLookups, RemoteStarts, RemoteDeletions          int
	FailedCopies, LateUploads, StaleUpdates, StoreFaults, Outages, TierSwitches, TopicDeletions int

	MirrorCounters

	Events    tally[string]    // further faults and their effects
	Acts      tally[allowance] // of the operator
	EarlyEnds tally[allowance] // runs whose checks ended before the run did
}

// tally counts by kind.
type tally[K string | allowance] map[K]int

func (t *tally[K]) add(kind K) { t.merge(tally[K]{kind: 1}) }

func (t *tally[K]) merge(other tally[K]) {
	if *t == nil {
		*t = tally[K]{}
	}
	for kind, n := range other {
		(*t)[kind] += n
	}
}

func (t *tally[K]) kinds() []K {
	return slices.SortedFunc(maps.Keys(*t), func(a, b K) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
}

func (t *tally[K]) counts(prefix string) []named {
	out := make([]named, 0, len(*t))
	for _, kind := range t.kinds() {
		out = append(out, named{prefix + fmt.Sprint(kind), new((*t)[kind])})
	}
	return out
}

// report returns all counters and tallies.
func (c *Counters) report() []named {
	return slices.Concat(c.counts(), c.Events.counts(""), c.Acts.counts("operator: "), c.EarlyEnds.counts("ended early: "))
}

// counts are the counters with their names, in the order in which they are told.
func (c *Counters) counts() []named { return append(c.clusterCounts(), c.mirrorCounts()...) }

func (c *Counters) clusterCounts() []named {
	return []named{
		{"truncations by epoch", &c.Truncations}, {"ISR shrinks while AlterPartition in flight", &c.Shrinks}, {"ISR expands while AlterPartition in flight", &c.Expands},
		{"unclean elections", &c.Unclean}, {"restarts that lost unsynced data", &c.Lost}, {"snapshot transfers", &c.Snapshots},
		{"failovers inside a metadata transaction", &c.Transactions}, {"processes killed", &c.Crashes}, {"power cuts", &c.Cuts}, {"clean stops", &c.Stopped},
		{"failed disks", &c.Disks}, {"full disks", &c.Full}, {"nodes parted", &c.Parted}, {"elections of the quorum", &c.Elections},
		{"batches acked with acks=all", &c.Acked}, {"batches read", &c.Read}, {"steps", &c.Steps},
		{"transactions committed", &c.Committed}, {"workers that died or hung", &c.Zombies}, {"batches read with read_committed", &c.Shown},
		{"runs with workers", &c.Runs},
		{"power cuts of the whole cluster", &c.Blackouts},
		{"wiped disks", &c.Wipes},
		{"rolled-back disks", &c.Rollbacks},
		{"one-way cuts", &c.OneWay},
		{"delayed links", &c.Delays},
		{"wall clock steps", &c.ClockSteps},
		{"DeleteRecords requests", &c.Deletions},
		{"records with old timestamps", &c.ReplayedRecords},
		{"coordinators deposed within a step", &c.Deposed},
		{"standing faults", &c.Standing},
		{"unclean recoveries that lost nothing", &c.Lossless},
		{"second metadata histories", &c.Forks},
		{"incremental fetches", &c.Incremental},
		{"requests of further fetchers", &c.ExtraFetches},
		{"silent nodes replaced in time", &c.Silences},
		{"brokers emptied and refilled automatically", &c.Replaced},
		{"handovers", &c.Handovers},
		{"partial cuts and full disks survived in time", &c.PartialFaults},
		{"runs of hiccups without a verdict", &c.Hiccups},
		{"manual drains", &c.ManualDrains},
		{"automatic drains", &c.AutomaticDrains},
		{"deaths of a second broker during a drain", &c.DeathsInDrains},
		{"returns of drained brokers under a throttle", &c.ThrottledDrains},
		{"faults of whole sites", &c.SiteFaults},
		{"sites lost or cut for good", &c.SiteLosses},
		{"batches committed by one site", &c.OneSite},
		{"runs with a share group", &c.ShareRuns},
		{"confirmed accepts and rejects", &c.ShareConfirmed},
		{"records at their delivery limit", &c.ShareExhausted},
		{"redeliveries by a new leader", &c.ShareMoved},
		{"prunings of share state", &c.SharePruned},
		{"dead letters", &c.Letters},
		{"dead letters that were written again", &c.LettersTwice},
		{"dead letters left without members", &c.LettersLeft},
		{"compactions", &c.Compactions},
		{"compactions beside another", &c.Overlapping},
		{"logs recovered from a resume point", &c.Resumed},
		{"replays of a journal file", &c.JournalReplays},
		{"replays of a journal that had wrapped", &c.JournalWraps},
		{"repairs of records", &c.Repairs},
		{"rebuilt indexes", &c.Reindexed},
		{"passes of the scrub", &c.ScrubPasses},
		{"requests to move a log", &c.Moves},
		{"flipped bits", &c.Flips},
		{"lost disks", &c.LostDisks},
		{"restored backups", &c.Restores},
		{"kills between two file operations", &c.Tripped},
		{"long absences", &c.Absences},
		{"wall clocks wrong by hours or weeks", &c.WrongClocks},
		{"complete points of backups", &c.Points},
		{"expired points", &c.ExpiredPoints},
		{"killed backups", &c.KilledBackups},
		{"uploaded segments", &c.Uploads},
		{"local deletions of uploaded segments", &c.LocalDeletions},
		{"remote reads", &c.RemoteReads},
		{"remote lookups by time", &c.RemoteLookups},
		{"starts from the remote tier", &c.RemoteStarts},
		{"deleted remote segments", &c.RemoteDeletions},
		{"deleted unfinished copies", &c.FailedCopies},
		{"uploads after their deletion", &c.LateUploads},
		{"repeated or overtaken segment updates", &c.StaleUpdates},
		{"disturbed requests to the store", &c.StoreFaults},
		{"failovers while the store was down", &c.Outages},
		{"requests to switch tiering", &c.TierSwitches},
		{"topics deleted in tiered runs", &c.TopicDeletions},
	}
}

type named struct {
	name string
	n    *int
}

// Add sums up.
func (c *Counters) Add(o Counters) {
	c.Events.merge(o.Events)
	c.Acts.merge(o.Acts)
	c.EarlyEnds.merge(o.EarlyEnds)
	theirs := o.counts()
	for i, x := range c.counts() {
		*x.n += *theirs[i].n
	}
}

func (c Counters) String() string {
	var b strings.Builder
	for _, x := range c.report() {
		fmt.Fprintf(&b, "%-42s %d\n", x.name, *x.n)
	}
	return b.String()
}
