package doctor

import (
	"slices"
	"strings"
	"testing"

	"weir/internal/common/base/meaning"
	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/mirror"
)

func TestAFullDiskGivesUpTheUnfinishedCopyFirst(t *testing.T) {
	for source, isRestore := range map[string]bool{meaning.BackupSourcePrefix + "1-ab": true, "other": false} {
		c := healthy()
		c.addMirrors(mirror.Mirroring, "").Mirror.SourceClusterID = source
		b := &c.Brokers[0]
		b.Dirs = []Dir{{Path: "/d", Total: 100, Free: 1}}
		c.grow("t")
		if isRestore {
			c.grow("t.2")
		}
		logs := map[balance.ID]int64{{Topic: "t"}: 60, {Topic: "t.2"}: 39}
		c.Disks = map[int32][]balance.Disk{b.ID: {{Path: "/d", Logs: logs}}}
		cures := fullDisks(c)[0].Cures
		abandons := strings.Contains(cures[0].What, "unfinished restore of t.2")
		losesData := slices.ContainsFunc(cures, func(cure Cure) bool { return cure.LosesData })
		if abandons != isRestore || losesData == isRestore {
			t.Errorf("with the source %s: %+v", source, cures)
		}
	}
}
