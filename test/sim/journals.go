package sim

import (
	"encoding/binary"
	"fmt"
	"path"
	"time"

	"weir/internal/common/base/vfs"
	"weir/internal/node/storage/journal"
)

// drawJournalPace makes some journals wrap all the time, some decline records, and some keep entries for a whole run.
func (n *node) drawJournalPace() journal.Pace {
	dice := n.w.random()
	return journal.Pace{
		Bytes:     oneOf[int64](dice, 1<<10, 4<<10, 16<<10, 32<<10),
		ManyLogs:  1,
		LargeTail: oneOf[int64](dice, 0, 200),
		Age:       oneOf(dice, 300*time.Millisecond, 2*time.Second, time.Minute),
	}
}

// countJournals counts the files that a start is about to replay.
func (n *node) countJournals(dirs []string) {
	const generationAt = 8
	for _, dir := range dirs {
		for i := range 2 {
			raw, err := vfs.ReadFile(n.disk, path.Join(dir, fmt.Sprint(journal.FilePrefix, i)))
			if err != nil || len(raw) < generationAt+8 { // a clean stop leaves no file
				continue
			}
			generation := binary.BigEndian.Uint64(raw[generationAt:])
			if generation > 0 {
				n.w.count.JournalReplays++
			}
			if generation > 2 {
				n.w.count.JournalWraps++
			}
		}
	}
}
