package reassign

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"weir/internal/common/base/escape"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// cancel sends the moving partitions of the file back to where they were.
func (t *tool) cancel(ctx context.Context) error {
	wanted, err := readAssignments(t.Env, t.Value("reassignment-json-file"))
	if err != nil {
		return err
	}
	moves, err := t.moves(ctx)
	if err != nil {
		return err
	}
	var active []assignment
	original := map[client.Partition][]int32{}
	for _, p := range wanted {
		if m, ok := find(moves, p.Partition); ok {
			original[p.Partition] = slices.DeleteFunc(slices.Clone(m.Replicas), func(id int32) bool { return slices.Contains(m.Adding, id) })
			active = append(active, assignment{Partition: p.Partition})
		}
	}
	if active == nil {
		t.Println("None of the specified partition reassignments are active.")
	} else {
		if err := t.reassign(ctx, active, original); err != nil {
			return err
		}
		t.Printf("Successfully cancelled partition %s for: %s\n",
			cli.Plural(len(active), "reassignment"), cli.Join(partitions(active), ","))
	}
	if err := t.cancelDirs(ctx, wanted); err != nil || t.Has("preserve-throttles") {
		return err
	}
	if len(moves) > len(active) {
		t.Hint("other partitions keep moving, now without the brokers' throttles; --execute --additional --throttle with their file sets them again")
	}
	return t.unthrottle(ctx, wanted)
}

// cancelDirs leaves replicas of the file in the directories where they stand.
func (t *tool) cancelDirs(ctx context.Context, wanted []assignment) error {
	var stay []logDirMove
	all := logDirMoves(wanted)
	var brokers []int32
	for _, s := range all {
		brokers = append(brokers, s.broker)
	}
	dirs, err := t.logDirStates(ctx, brokers)
	if err != nil {
		return err
	}
	for _, s := range all {
		if at := dirs[s.replica]; at.next != "" {
			stay = append(stay, logDirMove{s.replica, at.now})
		}
	}
	if stay == nil {
		t.Printf("None of the specified partition moves are active.")
		return nil
	}
	err = admin.RunEach(stay, func(s logDirMove) error {
		if err := t.moveDir(ctx, s); err != nil {
			return fmt.Errorf("Failed to alter dir for %s: %w", s, err) //nolint:staticcheck // Apache Kafka's words
		}
		return nil
	})
	if err != nil {
		return err
	}
	t.Printf("Successfully cancelled log directory %s for: %s\n",
		cli.Plural(len(stay), "move"), cli.Join(stay, ","))
	return nil
}

func (t *tool) list(ctx context.Context) error {
	moves, err := t.moves(ctx)
	if err != nil {
		return err
	}
	if t.Output != "" {
		table := cli.Table{Columns: []string{"topic", "partition", "replicas", "adding", "removing"}}
		for _, m := range moves {
			table.Add(m.Topic, m.ID, m.Replicas, append([]int32{}, m.Adding...), append([]int32{}, m.Removing...))
		}
		return t.Show(t.Output, table)
	}
	if moves == nil {
		t.Println("No partition reassignments found.")
		return nil
	}
	var b strings.Builder
	b.WriteString("Current partition reassignments:\n")
	for _, m := range moves {
		fmt.Fprintf(&b, "%s: replicas: %s.", m.Name(), cli.Join(m.Replicas, ","))
		if len(m.Adding) > 0 {
			fmt.Fprintf(&b, " adding: %s.", cli.Join(m.Adding, ","))
		}
		if len(m.Removing) > 0 {
			fmt.Fprintf(&b, " removing: %s.", cli.Join(m.Removing, ","))
		}
		b.WriteString("\n")
	}
	t.Printf("%s", escape.Lines(b.String()))
	return nil
}
