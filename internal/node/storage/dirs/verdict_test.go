package dirs

import (
	"errors"
	"fmt"
	"testing"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage/checkpoint"
)

func TestLossAfterACleanShutdownIsNoticed(t *testing.T) {
	const segment, points = "/a/t-0/00000000000000000000.log", "/a/" + checkpoint.RecoveryPointFile
	for name, damage := range map[string]func(disk vfs.FS, old []byte) error{
		"none":                 func(vfs.FS, []byte) error { return nil },
		"folder removed":       func(disk vfs.FS, _ []byte) error { return disk.RemoveAll("/a/t-0") },
		"segment removed":      func(disk vfs.FS, _ []byte) error { return disk.Remove(segment) },
		"old segment restored": func(disk vfs.FS, old []byte) error { return vfs.WriteFileAtomic(disk, segment, old) },
		"batch cut":            func(disk vfs.FS, old []byte) error { return vfs.WriteFileAtomic(disk, segment, old[:30]) },
		"checkpoint gone too":  func(disk vfs.FS, _ []byte) error { return errors.Join(disk.RemoveAll("/a/t-0"), disk.Remove(points)) },
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t)
			n.start()
			l, _ := n.create(tp("t", 0), uuid.UUID{0: 1, 15: 9})
			n.append(l, "first")
			old := n.read(segment)
			n.append(l, "second")
			if err := errors.Join(n.set.Close(7), damage(n.disk, []byte(old))); err != nil {
				t.Fatal(err)
			}
			if got := n.start().Verdict().Clean; got != (name == "none") {
				t.Errorf("complete: %v\n%s", got, &n.log)
			}
		})
	}
}

func TestMissingPrefixAloneKeepsTheBrokerTrusted(t *testing.T) {
	for name, c := range map[string]struct {
		removed []int
		want    int64
	}{
		"the oldest":          {[]int{0, 1}, 7},
		"also an inner one":   {[]int{0, 2}, -1},
		"also the newest one": {[]int{0, 3}, -1},
	} {
		for _, clean := range []bool{true, false} {
			n, log := nodeWithEpochs(t, 1)
			for range 3 {
				noError(t, log.Roll())
				appendInEpochs(t, n, log, 1)
			}
			noError(t, log.Flush(-1), n.set.WriteRecoveryPoints())
			noError(t, n.set.Close(7)) // otherwise the journal would restore the records
			n.start().MarkFlushed(7)
			if clean {
				noError(t, n.set.Close(7))
			} else {
				noError(t, n.set.Crash())
			}
			for _, base := range c.removed {
				noError(t, n.disk.Remove(fmt.Sprintf("%s/%020d.log", log.Dir(), base)))
			}
			if got := n.start().isTrusted(); got != (c.want == 7) {
				t.Errorf("%s, clean stop %t: trusted: %t", name, clean, got)
			}
		}
	}
}
