package dirs

import (
	"fmt"
	"testing"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage/checkpoint"
)

var idOfA, idOfB, newID = uuid.UUID{0: 1, 15: 9}, uuid.UUID{0: 2, 15: 9}, uuid.UUID{0: 3, 15: 9}

// runInEpoch7 starts the node, and gives each directory a log.
func (n *node) runInEpoch7() {
	n.start()
	for i, id := range []uuid.UUID{idOfA, idOfB} {
		l, _ := n.create(tp("t", int32(i)), id)
		n.append(l, "x")
	}
}

func (n *node) formatEmpty(dir string, id uuid.UUID) {
	noError(n.t, n.disk.RemoveAll(dir))
	n.format(dir, checkpoint.MetaProperties{Version: 1, ClusterID: cluster, NodeID: 1, DirectoryID: id})
}

func (n *node) startWith(o Options) *Set {
	s, err := Open(o)
	noError(n.t, err)
	noError(n.t, s.Load(n.t.Context()))
	n.set = s
	return s
}

func TestBlankDirectoryIsTrustedOnlyIfItWasAdded(t *testing.T) {
	for name, c := range map[string]struct {
		blank   string
		id      uuid.UUID
		logDirs []string
		removed string
		want    int64
	}{
		"added":                 {"/c", newID, []string{"/a", "/b", "/c"}, "", 7},
		"added first":           {"/c", newID, []string{"/c", "/a", "/b"}, "", 7},
		"added, a log is gone":  {"/c", newID, []string{"/a", "/b", "/c"}, "/b/t-1", -1},
		"added, a disk is gone": {"/c", newID, []string{"/a", "/c"}, "", -1},
		"replaced":              {"/b", newID, []string{"/a", "/b"}, "", -1},
		"wiped":                 {"/b", idOfB, []string{"/a", "/b"}, "", -1},
	} {
		for _, clean := range []bool{true, false} {
			t.Run(fmt.Sprint(name, ", clean=", clean), func(t *testing.T) {
				n := newNode(t)
				stop := func(clean bool) {
					if clean {
						noError(t, n.set.Close(7))
					} else {
						noError(t, n.set.Crash())
					}
				}
				n.runInEpoch7()
				stop(true) // otherwise the journal would restore a removed log
				n.start()
				n.markWithCheckpoints()
				stop(clean)
				n.formatEmpty(c.blank, c.id)
				if c.removed != "" {
					noError(t, n.disk.RemoveAll(c.removed))
				}
				o := n.options()
				o.LogDirs, o.MetadataDir = c.logDirs, "/a"
				for attempt := range 2 { // the first start fails before its registration
					v := n.startWith(o).Verdict()
					used := []uuid.UUID{idOfA, idOfB}
					isTrusted := v.EpochFor(used) == 7
					if !clean {
						isTrusted = n.set.WasFlushed(7, used) && n.set.FormerEnd(tp("t", 1)) == 0
					}
					if isTrusted != (c.want == 7) || v.EpochFor(nil) != -1 {
						t.Fatalf("start %d: %+v, want %d\n%s", attempt, v, c.want, &n.log)
					}
					stop(v.Clean)
				}
			})
		}
	}
}
