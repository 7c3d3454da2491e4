package move

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/moving"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// byMove is Running.StartedBy for the moves that this package has throttled.
const byMove = "weir move"

// notOpened ends the problem that every move has for a moment at its start.
const notOpened = "has not opened the new replica"

// Running is a move that has not ended.
type Running struct {
	client.Partition
	From, To         []int32 // the replicas before and after; for a move between disks, its broker
	Adding, Removing []int32
	Broker           int32  // of a move between disks, else -1
	FromDir, ToDir   string // of a move between disks
	Copied, Total    int64  // bytes; Total is -1 if it is unknown
	IsUpperLimit     bool   // Total includes records in remote storage, which are not copied
	Rate             int64  // the throttle in bytes per second; 0: none; -1: unknown
	StartedBy        string // by the record of its throttle; "" if it has none
	Problem          string // why it does not advance

	isBlocked bool // the problem lasts until someone repairs the cluster
}

// BetweenDisks reports whether the replica stays on its broker.
func (r Running) BetweenDisks() bool { return r.ToDir != "" }

// InRun reports whether the move is part of a rebalance, a decommission or automatic balancing.
func (r Running) InRun() bool { return r.StartedBy != "" && r.StartedBy != byMove }

func (r Running) move() balance.Move { return balance.Move{ID: r.Partition, From: r.From, To: r.To} }

func (r Running) dirMove() DirMove {
	return DirMove{Replica: balance.Replica{ID: r.Partition, Broker: r.Broker}, From: r.FromDir, To: r.ToDir}
}

// listFlows returns the throttles that the move passes if one of the given brokers sends.
func (r Running) listFlows(senders ...int32) []balance.Flow {
	if r.BetweenDisks() {
		return []balance.Flow{{Broker: r.Broker, Side: balance.DiskSide}}
	}
	return balance.ListFlows(senders, r.Adding)
}

// Listing is the running moves in order of partition, whoever started them.
type Listing struct {
	Moves []Running
	// Silent brokers have not described their disks. Their moves between disks are listed only if this package has
	// throttled them.
	Silent []int32
}

// ExplainGaps says which moves may be missing, or returns "" if none can.
func (l Listing) ExplainGaps() string {
	if len(l.Silent) == 0 {
		return ""
	}
	return fmt.Sprintf("there is no response from %s, so a move between disks there is missing unless weir move "+
		"has throttled it", nameBrokers(l.Silent))
}

// List returns all running moves.
func List(ctx context.Context, c *client.Client) (Listing, error) {
	e, err := Connect(ctx, c)
	if err != nil {
		return Listing{}, err
	}
	return e.list(ctx, nil)
}

// snapshot is what a list is made from.
type snapshot struct {
	reassignments []admin.Reassignment
	expected      []DirMove // moves between disks that are known to have begun
	partitions    map[balance.ID]balance.Partition
	live          []int32
	disks         map[int32][]balance.Disk
	ledger        moving.Ledger
	throttles     balance.Throttles // without the topics that this client may not read
	hidesDefaults bool
}

// list returns the moves of a plan's partitions, or all for nil.
func (e *Engine) list(ctx context.Context, of *Plan) (Listing, error) {
	var s snapshot
	brokers, live, err := e.readBrokers(ctx)
	if err != nil {
		return Listing{}, err
	}
	s.live = live
	s.ledger, s.throttles.Defaults, err = e.ReadLedger(ctx)
	s.hidesDefaults = client.IsUnauthorized(err)
	if err != nil && !s.hidesDefaults {
		return Listing{}, err
	}
	s.reassignments, err = e.readReassignments(ctx)
	if err != nil {
		return Listing{}, err
	}
	if of == nil {
		err = e.readAll(ctx, &s)
	} else {
		err = e.readPlanned(ctx, &s, *of)
	}
	if err != nil {
		return Listing{}, err
	}
	l := Listing{Moves: s.findMoves()}
	for _, b := range brokers {
		if _, responds := s.disks[b.ID]; of == nil && !responds {
			l.Silent = append(l.Silent, b.ID)
		}
	}
	if of != nil {
		l.Moves = slices.DeleteFunc(l.Moves, func(r Running) bool { return r.BetweenDisks() && !of.hasDirMove(r) })
	}
	if err := e.readThrottles(ctx, &s, l.Moves); err != nil {
		return Listing{}, err
	}
	for i := range l.Moves {
		s.addDetails(&l.Moves[i])
	}
	return l, ctx.Err()
}

func (e *Engine) readAll(ctx context.Context, s *snapshot) error {
	s.disks = e.readDisks(ctx, s.live, nil)
	var recorded []DirMove
	for _, d := range s.ledger.Disks {
		recorded = append(recorded, DirMove{Replica: d.Replica, To: d.Dir})
	}
	return e.readMoving(ctx, s, recorded)
}

// readMoving describes the partitions that are being reassigned, and those of moves between disks that have begun.
// Listing needs no right on a topic, so a hidden one only lacks these details.
func (e *Engine) readMoving(ctx context.Context, s *snapshot, begun []DirMove) (err error) {
	moves := s.listReassigned()
	for _, m := range begun {
		moves = append(moves, balance.Move{ID: m.ID})
	}
	if len(moves) > 0 {
		s.partitions, _, err = e.readMetadata(ctx, s.live[0], listTopics(moves), nil)
	}
	for _, m := range begun {
		if slices.Contains(s.partitions[m.ID].Replicas, m.Broker) {
			s.expected = append(s.expected, m)
		}
	}
	return err
}

// readPlanned asks only the brokers that take part, so that a sick one elsewhere delays nothing.
func (e *Engine) readPlanned(ctx context.Context, s *snapshot, p Plan) error {
	isPlanned := map[balance.ID]bool{}
	for _, m := range p.Moves {
		isPlanned[m.ID] = true
	}
	s.reassignments = slices.DeleteFunc(s.reassignments, func(m admin.Reassignment) bool {
		return !isPlanned[m.Name()]
	})
	if err := e.readMoving(ctx, s, p.DirMoves); err != nil {
		return err
	}
	var asked []int32
	for _, m := range s.reassignments {
		asked = append(append(asked, s.partitions[m.Name()].Leader), m.Adding...)
	}
	for _, m := range p.DirMoves { // not only the expected ones, because this client may not see their topic
		asked = append(asked, m.Broker)
	}
	s.disks = e.readDisks(ctx, asked, p.partitions())
	return nil
}

func (s snapshot) listReassigned() (moves []balance.Move) {
	for _, m := range s.reassignments {
		moves = append(moves, balance.Move{ID: m.Name()})
	}
	return moves
}

func (e *Engine) readThrottles(ctx context.Context, s *snapshot, moves []Running) error {
	if len(moves) == 0 || s.hidesDefaults {
		return nil
	}
	var flows []balance.Flow
	for _, m := range moves {
		flows = append(flows, m.listFlows(s.partitions[m.Partition].Leader)...)
	}
	responsive := slices.DeleteFunc(listBrokers(flows), func(id int32) bool {
		_, responds := s.disks[id]
		return !responds
	})
	s.throttles.Brokers = e.readBrokerConfigs(ctx, responsive)
	var err error
	s.throttles.Topics, err = e.readTopicSettings(ctx, listTopics(s.listReassigned()))
	if client.IsUnauthorized(err) {
		return nil
	}
	return ignoreDeleted(err)
}

// findMoves returns the moves with their progress.
func (s snapshot) findMoves() (moves []Running) {
	for _, m := range s.reassignments {
		moves = append(moves, s.measure(m))
	}
	for _, broker := range slices.Sorted(maps.Keys(s.disks)) {
		for _, d := range s.disks[broker] {
			for id, copied := range d.Copies {
				from, total := findLog(s.disks[broker], id)
				r := newDiskMove(DirMove{Replica: balance.Replica{ID: id, Broker: broker}, From: from, To: d.Path})
				r.Copied, r.Total = min(copied, total), total
				moves = append(moves, r)
			}
		}
	}
	for _, m := range s.expected {
		if _, responds := s.disks[m.Broker]; !responds {
			moves = append(moves, newDiskMove(m))
		}
	}
	slices.SortFunc(moves, func(a, b Running) int {
		return cmp.Or(a.Compare(b.Partition), cmp.Compare(a.Broker, b.Broker))
	})
	return moves
}

func (s snapshot) measure(m admin.Reassignment) Running {
	r := Running{
		Partition: m.Name(), Adding: m.Adding, Removing: m.Removing, Broker: -1, Total: -1,
		From: balance.Without(m.Replicas, m.Adding...), To: balance.Without(m.Replicas, m.Removing...),
	}
	largest := int64(0)
	for _, id := range m.Replicas {
		dir, bytes := findLog(s.disks[id], r.Partition)
		isSource := slices.Contains(r.From, id) || id == s.partitions[r.Partition].Leader
		if dir != "" && isSource {
			largest = max(largest, bytes)
			r.Total = largest * int64(len(m.Adding))
		}
	}
	for _, id := range m.Adding {
		_, bytes := findLog(s.disks[id], r.Partition)
		r.Copied += min(bytes, largest)
	}
	return r
}

func newDiskMove(m DirMove) Running {
	on := []int32{m.Broker}
	return Running{Partition: m.ID, From: on, To: on, Broker: m.Broker, FromDir: m.From, ToDir: m.To, Total: -1}
}

func (s snapshot) addDetails(r *Running) {
	r.Rate = s.findRate(*r)
	r.IsUpperLimit = skipsRemote(s.throttles, r.Topic, r.Adding)
	r.Problem, r.isBlocked = s.findProblem(*r)
	if r.BetweenDisks() {
		replica := r.dirMove().Replica
		if slices.ContainsFunc(s.ledger.Disks, func(d moving.DiskCopy) bool { return d.Replica == replica }) {
			r.StartedBy = byMove
		}
		return
	}
	// A reassignment loses the order of the old replicas, which the records have.
	adopt := func(m balance.Move, by string) {
		if m.ID == r.Partition && slices.Equal(m.To, r.To) && len(balance.Without(m.From, r.From...)) == 0 {
			r.From, r.StartedBy = m.From, by
		}
	}
	for _, c := range s.ledger.Copies {
		adopt(c.Move, byMove)
	}
	for _, entry := range s.ledger.RunRecord.Moves {
		adopt(entry.Move, nameRun(s.ledger.RunRecord))
	}
}

// findProblem says why a move cannot end, as far as one reading shows that.
func (s snapshot) findProblem(r Running) (problem string, isBlocked bool) {
	p, exists := s.partitions[r.Partition]
	if exists && !r.BetweenDisks() && p.Leader < 0 {
		return "there is no leader to copy from", true
	}
	receivers, awaited := r.Adding, r.Adding
	if r.BetweenDisks() {
		receivers, awaited = r.To, r.To
	}
	if len(r.To) < len(r.From) { // the controller then waits for the replicas that stay, too
		awaited = r.To
	}
	if down := balance.Without(awaited, s.live...); len(down) > 0 {
		return fmt.Sprintf("broker %d is down or fenced (weir doctor shows why)", down[0]), true
	}
	for _, id := range receivers {
		if problem := s.checkReceiver(r, id); problem != "" {
			return problem, true
		}
	}
	lagging := balance.Without(r.To, p.ISR...)
	if exists && !r.BetweenDisks() && len(lagging) > 0 && len(balance.Without(r.Adding, p.ISR...)) == 0 {
		return fmt.Sprintf("the replica on broker %d is out of sync", lagging[0]), false
	}
	return "", false
}

// checkReceiver says why a live broker cannot finish its copy, or returns "".
func (s snapshot) checkReceiver(r Running, broker int32) string {
	disks, responds := s.disks[broker]
	if !responds {
		return fmt.Sprintf("broker %d does not respond", broker)
	}
	dir, copied := findLog(disks, r.Partition)
	size := r.Total / int64(max(len(r.Adding), 1))
	if r.BetweenDisks() {
		dir, copied = r.ToDir, r.Copied
	}
	i := slices.IndexFunc(disks, func(d balance.Disk) bool { return d.Path == dir })
	switch {
	case i < 0:
		return fmt.Sprintf("broker %d %s", broker, notOpened)
	case disks[i].Free == 0:
		return fmt.Sprintf("%s of broker %d is full", dir, broker)
	case disks[i].Free < size-copied && !r.IsUpperLimit:
		return fmt.Sprintf("%s of broker %d has only %s free for the remaining %s",
			dir, broker, cli.Size(disks[i].Free), cli.Size(size-copied))
	}
	return ""
}

func nameRun(rec balance.RunRecord) string {
	switch {
	case rec.OwnedBy(balance.Controller):
		return "automatic balancing"
	case len(rec.Leaving) > 0:
		return "weir decommission"
	}
	return "weir rebalance"
}

// findRate returns the lowest rate that applies to a move.
func (s snapshot) findRate(r Running) int64 {
	if s.hidesDefaults || !r.BetweenDisks() && s.throttles.Topics[r.Topic] == nil {
		return -1
	}
	return s.throttles.FindSlowest(r.Partition, r.listFlows(s.partitions[r.Partition].Leader), 0)
}

func listBrokers(flows []balance.Flow) (ids []int32) {
	for _, f := range flows {
		ids = append(ids, f.Broker)
	}
	return slices.Compact(slices.Sorted(slices.Values(ids)))
}
