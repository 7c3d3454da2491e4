package cluster

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"weir/test/harness/testnode"
)

func TestRemovedRetentionHoldsOnAFullDiskUntilItIsSet(t *testing.T) {
	disk := smallDisk(t, 24<<20)
	n := testnode.New(t, testnode.Options{Props: map[string]string{
		"log.dirs": disk, "log.segment.bytes": "1048576", "log.retention.ms": "1",
		"log.retention.check.interval.ms": "50", "log.initial.task.delay.ms": "0",
	}})
	n.Start(t)
	run := func(line string) {
		if out := testnode.Weir(t, "", append(strings.Fields(line), "-b", n.Addr)...); out.Code != 0 {
			t.Fatalf("%s: %+v", line, out)
		}
	}
	run("topic create old kept -c retention.ms=-1")
	old, kept := newFiller(t, n, "old"), newFiller(t, n, "kept")
	for range 40 {
		if err := old.produce(t, 100<<10); err != nil {
			t.Fatal(err)
		}
	}
	run("topic unset old retention.ms --yes")
	if err := kept.produce(t, 10); err != nil {
		t.Fatal(err)
	}
	old.check(t, 0)

	defer fill(t, disk)()
	testnode.Until(t, testnode.Patience, "a refused write", func() error {
		if kept.produce(t, 100<<10) == nil {
			return errors.New("the disk takes more")
		}
		return nil
	})
	old.check(t, 0)
	run("topic set old retention.ms=1 --yes")
	admin := n.Admin(t)
	testnode.Until(t, testnode.Patience, "the deletion", func() error {
		starts, err := admin.ListStartOffsets(t.Context(), "old")
		if got, _ := starts.Lookup("old", 0); err == nil && got.Offset != int64(len(old.values)) {
			return fmt.Errorf("got %+v", got)
		}
		return err
	})
	testnode.Until(t, testnode.Patience, "a write", func() error { return kept.produce(t, 100<<10) })
	kept.check(t, 0)
}
