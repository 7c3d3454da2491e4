package sim

import (
	"fmt"
	"strings"
	"time"

	"weir/internal/base/rng"
)

// Settings is what a seed decides before anything happens.
type Settings struct {
	Storage      bool          // a run of the logs' maintenance under overlapping faults, as Logs describes
	Tiered       bool          // a storage run with tiered topics, as Tier describes
	Mirrored     bool          // a storage run with a second cluster that mirrors the first, as Mirror describes
	Nodes        int           // the first three are voters and brokers, a fourth is a broker alone
	Length       time.Duration // of the time of faults
	DelayMs      int           // a message takes up to this long
	LossPercent  int           // how many messages in a hundred cut their connection
	FaultEvery   time.Duration // on average
	Quick        bool          // restarts within milliseconds
	SegmentBytes int
	BatchBytes   int32 // limit of a metadata batch
	FetchBytes   int32 // a follower of the metadata log gets so much at a time
	AtomicBytes  int   // more becomes a metadata transaction
	Snapshot     int64 // bytes of metadata between snapshots
	Producers    int   // for each partition
	Pace         time.Duration
	Window       int  // batches of a producer on their way at once
	StallPercent int  // how many messages in a hundred, and what is sent after them on their connection, take much longer
	Hasty        bool // leaders of the quorum die when they are about to tell, or have just told, others of their epoch
	Late         bool // answers to followers often arrive when there is another leader already
	Workers      bool // transactional applications in a group run, too
	Modern       int  // bit i: worker i is a member by KIP-848
	TxnVersion   int16
	Depose       bool // a coordinator loses its partition in the middle of a step
	MinISR       int
	SessionSlots int   // for fetch sessions
	Standing     bool  // the run begins with one lasting fault
	Distant      int32 // replication to and from this node is always slow; 0: none
	Deletes      bool  // records are deleted
	Damage       bool  // disks are wiped and rolled back
	Blackouts    int   // power cuts of the whole cluster
	Ending       ending
	Detection    detection
	Balance      bool // the controller moves replicas by itself
	Sites        layout
	Strict       strictness
	Flushed      bool // log.flush.interval.messages=1
	Cores        int  // what a broker sizes its fetchers, cleaners and files of extents for

	Shares        bool // a share group reads, too
	Deliveries    int  // its delivery limit
	DeadLetters   bool // the share group has a dead-letter queue
	SnapshotEvery int  // updates between two snapshots of a share partition

	Logs   LogSettings
	Tier   TierSettings
	Mirror MirrorSettings
}

// ending is what happens to the cluster once it has recovered.
type ending string

const (
	endDeletion ending = "deletion"
	endNewVoter ending = "new voter"
	endFork     ending = "fork"
	endTopic    ending = "topic deleted"
	endTiering  ending = "tiering off"
)

// flushedEvery is odd, so that every kind of run is sometimes flushed.
const flushedEvery = 7

// draw returns a seed's settings and the random source for the rest of its run. Even seeds are storage runs.
func draw(seed uint64) (s Settings, d *rng.Source) {
	switch d = rng.New(seed); {
	case seed >= FirstMirrorSeed:
		s = drawMirrored(d)
	case seed%tieredEvery == 0:
		s = drawTiered(d)
	case seed%2 == 0:
		s = drawStorage(d)
	case seed%sitesEvery == sitesRemainder:
		s = drawSites(d)
	default:
		s = drawCluster(d)
	}
	s.Cores = oneOf(rng.New(^seed), 1, 1, 1, 1, 1, 1, 8, 16) // from a source of its own, which leaves the other choices as they are
	s.Flushed = seed%flushedEvery == 0
	return s, d
}

func drawCluster(d *rng.Source) Settings {
	pick := func(of ...int) int { return of[d.IntN(len(of))] }
	s := Settings{
		Nodes: pick(3, 3, 4), Length: time.Duration(pick(1500, 2500)) * time.Millisecond,
		DelayMs: pick(2, 5, 12), LossPercent: pick(0, 1, 2), FaultEvery: time.Duration(pick(60, 120, 250)) * time.Millisecond,
		Quick: d.IntN(3) == 0, SegmentBytes: pick(2000, 1<<20), BatchBytes: int32(pick(400, 600, 1<<20)), FetchBytes: int32(pick(100, 300, 700, 1<<20)),
		AtomicBytes: pick(50, 200, 1<<20), Snapshot: int64(pick(1500, 4000, 1<<20)), Producers: pick(1, 2), Pace: time.Duration(pick(15, 30, 60)) * time.Millisecond, Window: pick(1, 1, 3),
	}
	s.StallPercent, s.Hasty, s.Late = pick(0, 0, 3, 10), d.IntN(4) == 0, d.IntN(4) == 0
	if s.Hasty {
		s.FetchBytes = 100 // one batch at a time
	}
	s.MinISR, s.SessionSlots = 2, pick(0, 1000, 1000, 1000)
	if s.Workers = d.IntN(6) == 0; s.Workers {
		s.Modern, s.TxnVersion, s.Producers = pick(0, 0, 3, 3, 1), int16(pick(0, 1, 2, 2)), 1
		// A transaction is a dozen requests: it needs some time without faults.
		s.Nodes, s.Length, s.FaultEvery, s.DelayMs = 3, 2*time.Second, time.Duration(pick(200, 400))*time.Millisecond, pick(2, 5)
		s.Depose = d.IntN(2) == 0
	} else {
		s.drawHazards(d)
	}
	s.AtomicBytes = min(s.AtomicBytes, int(s.BatchBytes)-250) // what is atomic must fit into a batch
	s.drawDetection(d)
	s.drawBalance(d)
	s.drawShares(d)
	return s
}

// drawHazards chooses what runs with workers leave out, since a lost record would end all their checks.
func (s *Settings) drawHazards(d *rng.Source) {
	oneIn := func(n int) bool { return d.IntN(n) == 0 }
	s.Deletes, s.Damage, s.Standing = oneIn(3), oneIn(4), oneIn(10)
	if s.Standing {
		s.Length -= time.Second
	}
	if oneIn(5) {
		s.MinISR = 1
	}
	if oneIn(8) {
		s.Distant = int32(1 + d.IntN(s.Nodes))
	}
	if oneIn(4) {
		s.Blackouts = 1 + d.IntN(2)
	}
	if oneIn(5) {
		s.Ending = []ending{endDeletion, endNewVoter, endFork}[d.IntN(3)]
	}
}

func (s Settings) String() string {
	type fields Settings // without this method
	text, rest, _ := strings.Cut(fmt.Sprintf("%+v", fields(s)), " Logs:")
	logs, tiers, _ := strings.Cut(rest, " Tier:")
	tiers, mirrors, _ := strings.Cut(tiers, " Mirror:")
	if s.Storage {
		text += " " + strings.Trim(logs, "{}")
	}
	if s.Tiered || s.Mirror.MirrorTiered {
		text += " " + strings.Trim(tiers, "{}")
	}
	if s.Mirrored {
		text += " " + strings.Trim(mirrors, "{}")
	}
	return strings.Trim(text, "{}")
}

// recoveryTimeout is how long a cluster without faults may take to recover.
const recoveryTimeout = 20 * time.Second

// The settings of the product that matter, in milliseconds: an hour of a cluster is to
// pass within seconds.
const (
	electionMs   = 100
	fetchMs      = 200
	sessionMs    = 300
	heartbeatMs  = 60
	lagMs        = 250
	uncleanMs    = 100
	noOpMs       = 100
	fetchWaitMs  = 60
	requestMs    = 150 // patience of who asks
	patientMs    = 450 // that of a follower in Settings.Late: longer than a session, as in the product
	overtakenMs  = 300 // how long an answer may be kept back
	upkeepMs     = 90
	distantMs    = 30 // added each way for Settings.Distant
	retryAlterMs = 50
	memberMs     = 400  // session of a group's member
	txnMs        = 1000 // a transaction may take as long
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
	Runs, Void     int // with workers; those in which an unclean election may have lost records
	Blackouts      int
	Wipes          int
	Rollbacks      int
	OneWay         int
	Delays         int
	ClockSteps     int
	Deletions      int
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

	Overlapping int // compactions

	Compactions, Repairs, Reindexed, ScrubPasses, Moves int
	Flips, LostDisks, Restores, Tripped                 int
	Absences, WrongClocks                               int

	Uploads, LocalDeletions, RemoteReads, RemoteLookups, RemoteStarts, RemoteDeletions          int
	FailedCopies, LateUploads, StaleUpdates, StoreFaults, Outages, TierSwitches, TopicDeletions int

	MirrorCounters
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
		{"runs with workers", &c.Runs}, {"runs voided by an unclean election", &c.Void},
		{"power cuts of the whole cluster", &c.Blackouts},
		{"wiped disks", &c.Wipes},
		{"rolled-back disks", &c.Rollbacks},
		{"one-way cuts", &c.OneWay},
		{"delayed links", &c.Delays},
		{"wall clock steps", &c.ClockSteps},
		{"DeleteRecords requests", &c.Deletions},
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
	theirs := o.counts()
	for i, x := range c.counts() {
		*x.n += *theirs[i].n
	}
}

func (c Counters) String() string {
	var b strings.Builder
	for _, x := range c.counts() {
		fmt.Fprintf(&b, "%-42s %d\n", x.name, *x.n)
	}
	return b.String()
}
