package sim

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"weir/internal/common/base/rng"
)

// Settings is what a seed decides before anything happens.
type Settings struct {
	Storage      bool          // a run of the logs' maintenance under overlapping faults, as Logs describes
	Tiered       bool          // a storage run with tiered topics, as Tier describes
	Mirrored     bool          // a storage run with a second cluster that mirrors the first, as Mirror describes
	Nodes        int           // all are brokers, and the first three are controllers too
	Voters       int           // how many of the controllers vote at the start; all, unless a kind of run chooses fewer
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
	Distant      int32 // replication to and from this node is slow; 0: none
	Deletes      bool  // records are deleted
	Damage       bool  // disks are wiped and rolled back
	Blackouts    int   // power cuts of the whole cluster
	Ending       ending
	Detection    detection
	Balance      bool // the controller moves replicas by itself
	Sites        layout
	Strict       strictness
	Flushed      bool   // every topic flushes every record, as by default
	OptOut       optOut // how the others turn that off, if the safe topic keeps it
	Cores        int    // what a broker sizes its fetchers and cleaners for
	SmallFetches bool   // replica.fetch.max.bytes is so small that busy partitions move to the bulk lane

	Refuses       bool // the port of a dead broker refuses connections, so that it is fenced at once
	DynamicQuorum bool // kraft.version 1: voters are added and removed
	LastReplica   bool // power cuts and failing disks also hit the last in-sync replica
	Unclean       uncleanTopics

	Shares        bool // a share group reads, too
	Deliveries    int  // its delivery limit; 0 if none is set
	DeadLetters   bool // the share group has a dead-letter queue
	ResetLatest   bool // share.auto.offset.reset becomes latest once the group has begun
	SnapshotEvery int  // updates between two snapshots of a share partition

	Drains    int  // how many brokers the operator drains at once, at most
	AutoDrain bool // weir.auto.drain.enable

	DropsSettings bool      // a client removes settings, whose defaults keep less
	Files         filesKind // how the nodes' files differ in their cleanup settings, if they do

	Runaway   bool // one topic fills its disks
	Protected bool // see protectTopics
	Backups   bool // weir backup runs again and again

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
		s.drawQuorum(d)
	}
	s.Voters = cmp.Or(s.Voters, s.controllers())
	s.Cores = oneOf(rng.New(^seed), 1, 1, 1, 1, 1, 1, 8, 16) // from a source of its own, which leaves the other choices as they are
	s.SmallFetches = seed%5 == 2
	s.Refuses = seed%3 == 0
	s.drawFlushing(seed)
	s.drawSingleStorage(seed)
	s.drawPrefixRemoval(seed)
	s.Backups = seed%backupsEvery == backupsRemainder && !s.Mirrored && !s.Detection.scripted()
	s.drawProtection(seed)
	s.drawDrains(seed)
	s.drawRunaway(seed)
	s.drawLostSettings(seed)
	s.drawFiles(seed)
	return s, d
}

func drawCluster(d *rng.Source) Settings {
	pick := func(of ...int) int { return of[d.IntN(len(of))] }
	s := Settings{
		Nodes: pick(3, 3, 4), Length: time.Duration(pick(1500, 2500)) * time.Millisecond,
		DelayMs: pick(2, 5, 12), LossPercent: pick(0, 1, 2), FaultEvery: time.Duration(pick(60, 120, 250)) * time.Millisecond,
		Quick: d.IntN(3) == 0, SegmentBytes: pick(2000, 1<<20),
		BatchBytes: int32(pick(smallestBatch, 600, 1<<20)), FetchBytes: int32(pick(100, 300, 700, 1<<20)),
		AtomicBytes: pick(50, 200, 1<<20), Snapshot: int64(pick(1500, 4000, 1<<20)), Producers: pick(1, 2), Pace: time.Duration(pick(15, 30, 60)) * time.Millisecond, Window: pick(1, 1, 3),
	}
	s.StallPercent, s.Hasty, s.Late = pick(0, 0, 3, 10), d.IntN(4) == 0, d.IntN(4) == 0
	if s.Hasty {
		s.FetchBytes = 100 // one batch at a time
	}
	s.MinISR, s.SessionSlots = 2, pick(0, 1000, 1000, 1000)
	if s.Workers = d.IntN(5) == 0; s.Workers {
		s.Modern, s.TxnVersion, s.Producers = pick(0, 0, 3, 3, 1), int16(pick(0, 1, 2, 2)), 1
		// A transaction is a dozen requests: it needs some time without faults.
		s.Nodes, s.Length, s.FaultEvery, s.DelayMs = 3, 2*time.Second, time.Duration(pick(200, 400))*time.Millisecond, pick(2, 5)
		s.Depose = d.IntN(2) == 0
	}
	s.drawHazards(d)
	s.AtomicBytes = min(s.AtomicBytes, int(s.BatchBytes)-250) // what is atomic must fit into a batch
	s.drawDetection(d)
	s.drawBalance(d)
	s.drawShares(d)
	if s.coordinated() {
		s.drawLosses(d)
	}
	return s
}

// drawHazards chooses the faults that only some runs have.
func (s *Settings) drawHazards(d *rng.Source) {
	oneIn := func(n int) bool { return d.IntN(n) == 0 }
	s.Deletes, s.Damage, s.LastReplica, s.Standing = oneIn(3), oneIn(4), oneIn(4), oneIn(10)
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

// leavesMinISRUnset reports whether topics get their minimum from the built-in default. Window decides, so that some
// runs do and no draw is needed.
func (s *Settings) leavesMinISRUnset() bool {
	return s.MinISR == 2 && s.replicas() == 3 && s.Window == 1
}

// useSingleNode leaves one node, and drops the settings that need a second.
func (s *Settings) useSingleNode() {
	s.Nodes, s.Voters, s.MinISR = 1, 1, 1
	s.Standing, s.Distant, s.Balance, s.Depose = false, 0, false, false
	s.dropVoterEndings()
}

// controllers returns how many nodes, from the first on, have the controller role.
func (s Settings) controllers() int { return min(s.Nodes, voters) }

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
	electionMs  = 100
	fetchMs     = 200
	sessionMs   = 300
	heartbeatMs = 60
	lagMs       = 250
	uncleanMs   = 100
	noOpMs      = 100
	fetchWaitMs = 60
	requestMs   = 150 // patience of who asks
	patientMs   = 450 // that of a follower in Settings.Late: longer than a session, as in the product
	overtakenMs = 300 // how long an answer may be kept back
	upkeepMs    = 90
	distantMs   = 30   // added each way for Settings.Distant
	memberMs    = 400  // session of a group's member
	txnMs       = 1000 // a transaction may take as long
)

// smallestBatch must hold a broker's registration with all of its features.
const smallestBatch = 550
