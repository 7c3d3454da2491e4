package reassign

import (
	"context"
	"fmt"
	"slices"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/escape"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// every is how often --wait looks.
const every = 500 * time.Millisecond

func (t *tool) verify(ctx context.Context) error {
	wanted, err := readAssignments(t.Env, t.Value("reassignment-json-file"))
	if err != nil {
		return err
	}
	status, err := t.status(ctx, wanted)
	if err != nil {
		return err
	}
	if t.Has("wait") {
		if status, err = t.wait(ctx, wanted, status); err != nil {
			return err
		}
	}
	if status.unknown != nil {
		t.Hint("the cluster has no partition %s", cli.Join(status.unknown, ", "))
	}
	if status.unknown != nil || t.Has("wait") && status.stranded {
		t.MarkFailed()
	}
	if t.Output == "" {
		t.Printf("%s", escape.Lines(status.text))
	} else if err := t.Show(t.Output, status.table); err != nil {
		return err
	}
	if status.moving > 0 || t.Has("preserve-throttles") {
		return nil
	}
	if len(status.moves) > 0 { // they share the rates of the brokers
		t.Hint("throttles stay while other partitions move (--list shows them): run --verify again afterwards")
		return nil
	}
	return t.unthrottle(ctx, wanted)
}

// outcomeWatch decides when --wait ends. The controller lists the moves, but a broker reports the replicas and may
// lag behind it. So a move that has just finished can briefly look stranded.
type outcomeWatch struct{ strandedPolls int }

const maxStrandedPolls = 10

// observe reports whether the status is final.
func (w *outcomeWatch) observe(s status) bool {
	if s.moving > 0 {
		w.strandedPolls = 0
		return false
	}
	if !s.stranded {
		return true
	}
	w.strandedPolls++
	return w.strandedPolls >= maxStrandedPolls
}

// wait looks until nothing moves any more. When it is interrupted, it tells how far things are.
func (t *tool) wait(ctx context.Context, wanted []assignment, s status) (status, error) {
	var total int64
	progress := t.Progress("bytes", total)
	defer t.Status("")
	var outcome outcomeWatch
	for !outcome.observe(s) {
		if t.Live {
			if dirs, err := t.liveLogDirStates(ctx); err != nil {
				t.Status("progress is not known: " + err.Error())
			} else {
				left := bytesLeft(wanted, s.moves, dirs)
				if left > total { // the first look, or producers are faster than the copy
					total, progress = left, t.Progress("bytes", left)
				}
				progress.At(total - left)
			}
		}
		if !clock.WaitAtMost(ctx, clock.System{}, nil, every) {
			return s, nil
		}
		next, err := t.status(ctx, wanted)
		if ctx.Err() != nil {
			return s, nil
		}
		if err != nil {
			return s, err
		}
		s = next
	}
	return s, nil
}

func (t *tool) liveLogDirStates(ctx context.Context) (map[replica]logDirState, error) {
	live, err := t.NodeIDs(ctx, "describeCluster")
	if err != nil {
		return nil, err
	}
	return t.logDirStates(ctx, live)
}

// bytesLeft is what new replicas lack of the largest one, and what copies in other directories lack of their originals.
func bytesLeft(wanted []assignment, moves []move, dirs map[replica]logDirState) int64 {
	var left int64
	for _, p := range wanted {
		m, _ := find(moves, p.Partition)
		var largest int64
		for _, id := range m.Replicas {
			largest = max(largest, dirs[replica{p.Partition, id}].size)
		}
		for _, id := range m.Adding {
			left += largest - dirs[replica{p.Partition, id}].size
		}
	}
	for _, m := range logDirMoves(wanted) {
		if at := dirs[m.replica]; at.next != "" {
			left += max(0, at.size-at.nextSize)
		}
	}
	return left
}

// status is how far the moves of a file are.
type status struct {
	text   []byte
	table  cli.Table
	moving int    // partitions, and replicas that go to another directory
	moves  []move // of the whole cluster

	unknown  []client.Partition // in the file, but not in the cluster
	stranded bool               // something has the state notMoving
}

// The states of a move, for --output.
const (
	completed  = "completed"
	inProgress = "inProgress"
	notMoving  = "notMoving" // and not where the file wants it
	missing    = "missing"
)

// add tells of the move of a partition (broker is nil), or of its replica on a broker.
func (s *status) add(p client.Partition, broker any, state, format string, args ...any) {
	if state == inProgress || state == missing {
		s.moving++
	}
	s.stranded = s.stranded || state == notMoving
	line := fmt.Sprintf(format, args...)
	s.text = fmt.Appendln(s.text, line)
	s.table.Add(p.Topic, p.Partition, broker, state, line)
}

func (t *tool) status(ctx context.Context, wanted []assignment) (status, error) {
	moves, err := t.moves(ctx)
	if err != nil {
		return status{}, err
	}
	topics, err := t.AllTopics(ctx, true)
	if err != nil {
		return status{}, err
	}
	now := map[string][]int32{}
	for _, topic := range topics {
		for _, p := range topic.Partitions {
			now[fmt.Sprintf("%s-%d", *topic.Topic, p.Partition)] = p.Replicas
		}
	}
	s := status{text: []byte("Status of partition reassignment:\n"), moves: moves}
	s.table.Columns = []string{"topic", "partition", "broker", "state", "message"}
	for _, p := range wanted {
		replicas := now[p.Partition.String()]
		if _, ok := find(moves, p.Partition); ok {
			s.add(p.Partition, nil, inProgress, "Reassignment of partition %s is still in progress.", p.Partition)
		} else if slices.Equal(replicas, p.Replicas) {
			s.add(p.Partition, nil, completed, "Reassignment of partition %s is completed.", p.Partition)
		} else {
			if replicas == nil {
				s.unknown = append(s.unknown, p.Partition)
			}
			s.add(p.Partition, nil, notMoving, "There is no active reassignment of partition %s, but replica set is %s rather than %s.", p.Partition, cli.Join(replicas, ","), cli.Join(p.Replicas, ","))
		}
	}
	err = t.dirStatus(ctx, wanted, &s)
	return s, err
}

// dirStatus tells of the replicas that the file sends to directories.
func (t *tool) dirStatus(ctx context.Context, wanted []assignment, out *status) error {
	all := logDirMoves(wanted)
	if all == nil {
		out.text = append(out.text, '\n')
		return nil
	}
	var brokers []int32
	for _, s := range all {
		if !slices.Contains(brokers, s.broker) {
			brokers = append(brokers, s.broker)
		}
	}
	dirs, err := t.logDirStates(ctx, brokers)
	if err != nil {
		return err
	}
	for _, s := range all {
		at, ok := dirs[s.replica]
		switch {
		case !ok:
			out.add(s.Partition, s.broker, missing, "Partition %s is not found in any live log dir on broker %d. There is likely an offline log directory on the broker.", s.Partition, s.broker)
		case at.next == s.dir:
			out.add(s.Partition, s.broker, inProgress, "Reassignment of replica %s is still in progress.", s)
		case at.next != "":
			out.add(s.Partition, s.broker, inProgress, "Partition %s on broker %d is being moved to log dir %s instead of %s.", s.Partition, s.broker, at.next, s.dir)
		case at.now == s.dir:
			out.add(s.Partition, s.broker, completed, "Reassignment of replica %s completed successfully.", s)
		default:
			out.add(s.Partition, s.broker, notMoving, "Partition %s on broker %d is not being moved from log dir %s to %s.", s.Partition, s.broker, at.now, s.dir)
		}
	}
	return nil
}
