package reassign

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/clock"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// defaultTimeoutMs is how long --execute waits for directories to be taken.
const defaultTimeoutMs = 10000

func (t *tool) execute(ctx context.Context) error {
	rate, err := t.Long("throttle", -1)
	if err != nil {
		return err
	}
	dirs, err := t.Long("replica-alter-log-dirs-throttle", -1)
	if err != nil {
		return err
	}
	timeout, err := t.Long("timeout", defaultTimeoutMs)
	if err != nil {
		return err
	}
	wanted, err := readAssignments(t.Env, t.Value("reassignment-json-file"))
	if err != nil {
		return err
	}
	if err := checkAssignments(wanted); err != nil {
		return err
	}
	now, moves, err := t.before(ctx, wanted)
	if err != nil {
		return err
	}
	t.Printf("Current partition replica assignment\n\n%s\n\nSave this to use as the --reassignment-json-file option during rollback\n", admin.ReassignmentFile(now))
	model, engine := t.readModel(ctx)
	if err := t.sameFactor(withTargets(now, model), wanted); err != nil {
		return err
	}
	t.readMinISR(ctx, engine, model, wanted)
	reviewed := review(t.Env, model, wanted, rate)
	if engine != nil {
		if err := engine.RequestDirs(ctx, reviewed); err != nil {
			t.Hint("a disk may fill: %v", err)
		}
	}
	if rate >= 0 || dirs >= 0 {
		t.Println("Warning: You must run --verify periodically, until the reassignment completes, to ensure the throttle is removed.")
	}
	if rate >= 0 {
		if err := t.throttle(ctx, copies(now, wanted, moves), rate); err != nil {
			return err
		}
		t.Printf("The inter-broker throttle limit was set to %d B/s\n", rate)
	}
	dirMoves := logDirMoves(wanted)
	if dirs >= 0 {
		var brokers []int32
		for _, s := range dirMoves {
			brokers = append(brokers, s.broker)
		}
		if err := t.alterBrokers(ctx, brokers, client.Set(dirRate, fmt.Sprint(dirs))); err != nil {
			return err
		}
		t.Printf("The replica-alter-dir throttle limit was set to %d B/s\n", dirs)
	}
	if err := t.reassign(ctx, wanted, nil); err != nil {
		if rate >= 0 || dirs >= 0 {
			t.Hint("the throttles stay until you run --verify with this file")
		}
		return err
	}
	t.Printf("Successfully started partition %s for %s\n",
		cli.Plural(len(wanted), "reassignment"), cli.Join(partitions(wanted), ","))
	return t.moveDirs(ctx, dirMoves, time.Duration(timeout)*time.Millisecond)
}

// before checks the file against the cluster, and says where everything stands.
func (t *tool) before(ctx context.Context, wanted []assignment) ([]assignment, []move, error) {
	live, err := t.NodeIDs(ctx, "describeCluster")
	if err != nil {
		return nil, nil, err
	}
	replicas, topicErr := t.now(ctx, topicsOf(wanted)) // reported last, as by Apache Kafka's tool
	for _, p := range wanted {
		for _, id := range without(p.Replicas, replicas[p.Partition]) { // a broker that is down may keep its replica
			if !slices.Contains(live, id) {
				hint := "a broker that is down cannot get new replicas; live brokers: " + cli.Join(live, ", ")
				return nil, nil, &cli.Failure{Text: fmt.Sprintf("Unknown broker id %d", id), Hint: hint, Code: 1}
			}
		}
	}
	moves, err := t.moves(ctx)
	if err != nil {
		return nil, nil, err
	}
	if len(moves) > 0 && !t.Has("additional") {
		return nil, nil, terse{errors.New("Cannot execute because there is an existing partition assignment.  Use --additional to override this and create a new partition assignment in addition to the existing one. The --additional flag can also be used to change the throttle by resubmitting the current reassignment.")} //nolint:staticcheck // Apache Kafka's words
	}
	if topicErr != nil {
		return nil, nil, topicErr
	}
	for _, p := range wanted {
		if replicas[p.Partition] == nil {
			return nil, nil, cli.Failf("Unable to find partition: %s", p.Partition)
		}
	}
	if slices.ContainsFunc(wanted, func(p assignment) bool { _, moving := find(moves, p.Partition); return moving }) {
		t.Hint("the current assignment lists the old and the new replicas of moving partitions together, so do not roll back with it")
	}
	now, err := t.assignments(ctx, replicas, partitions(wanted))
	return now, moves, err
}

func partitions(assignments []assignment) []client.Partition {
	var out []client.Partition
	for _, p := range assignments {
		out = append(out, p.Partition)
	}
	return out
}

// reassign starts the moves; assignments without replicas cancel theirs.
func (t *tool) reassign(ctx context.Context, assignments []assignment, original map[client.Partition][]int32) error {
	targets := map[client.Partition][]int32{}
	for _, p := range assignments {
		targets[p.Partition] = p.Replicas
	}
	results, err := admin.Reassign(ctx, t.Client, targets, original)
	var failed []string
	for _, r := range results {
		if r.Err != nil {
			failed = append(failed, fmt.Sprintf("%s: %v", r.Partition, r.Err))
		}
	}
	slices.Sort(failed)
	return cmp.Or(err, refused(failed))
}

func refused(partitions []string) error {
	if partitions == nil {
		return nil
	}
	return terse{errors.New("Error reassigning partition(s):\n" + strings.Join(partitions, "\n"))} //nolint:staticcheck // Apache Kafka's words
}

// sameFactor is --disallow-replication-factor-change.
func (t *tool) sameFactor(now, wanted []assignment) error {
	if !t.Has("disallow-replication-factor-change") {
		return nil
	}
	var other []string
	for i, p := range wanted { // both sorted
		if have := len(now[i].Replicas); have != len(p.Replicas) {
			other = append(other, fmt.Sprintf("%s: The replication factor is changed from %d to %d", p.Partition, have, len(p.Replicas)))
		}
	}
	return refused(other)
}

// logDirMove is a replica that is to stand in a directory.
type logDirMove struct {
	replica
	dir string
}

func (s logDirMove) String() string { return fmt.Sprintf("%s-%d", s.Partition, s.broker) }

func logDirMoves(assignments []assignment) []logDirMove {
	var out []logDirMove
	for _, p := range assignments {
		for i, dir := range p.Dirs {
			if dir != anywhere {
				out = append(out, logDirMove{replica{p.Partition, p.Replicas[i]}, dir})
			}
		}
	}
	return out
}

// retryDirs is how often a broker is asked again that does not have the replica yet.
const retryDirs = 100 * time.Millisecond

// moveDirs tells brokers which directories their replicas go to. New replicas come into being a little later.
func (t *tool) moveDirs(ctx context.Context, all []logDirMove, timeout time.Duration) error {
	end := time.Now().Add(timeout)
	_, errs := admin.TryEach(all, func(s logDirMove) (struct{}, error) {
		return struct{}{}, t.moveDirOnceThere(ctx, s, end)
	})
	for i, s := range all {
		if errs[i] == nil {
			const format = "Successfully started moving log directory to %s for replica %s with broker %d \n"
			t.Printf(format, s.dir, s.Partition, s.broker)
		}
	}
	return cmp.Or(errs...)
}

func (t *tool) moveDirOnceThere(ctx context.Context, s logDirMove, end time.Time) error {
	for {
		err := t.moveDir(ctx, s)
		if err == nil {
			return nil
		}
		isMissing := errors.Is(err, kerr.ReplicaNotAvailable) || errors.Is(err, kerr.UnknownTopicOrPartition)
		if !isMissing || time.Now().After(end) {
			const hint = "--verify shows what has moved; the file can be executed again with --additional"
			return &cli.Failure{Text: fmt.Sprintf("Failed to alter dir for %s\n%v", s, err), Hint: hint, Code: 1}
		}
		if !clock.WaitAtMost(ctx, clock.System{}, nil, retryDirs) {
			return ctx.Err()
		}
	}
}

func (t *tool) moveDir(ctx context.Context, s logDirMove) error {
	return admin.MoveToDir(ctx, t.Client, s.Partition, s.broker, s.dir)
}
