package adopt

import (
	"testing"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/batch"
)

func buildSegment(base int64, epochs ...int32) (log string) {
	for i, e := range epochs {
		options := batch.NewOptions()
		options.BaseOffset, options.LeaderEpoch = base+int64(i), e
		b := batch.NewBuilder(options)
		b.Append(1, nil, []byte("value"), nil)
		log += string(b.Build())
	}
	return log
}

func TestEpochsOfARecreatedTopicAreOrderedThroughPowerCuts(t *testing.T) {
	const first, second = "/a/orders-0" + firstSegment, "/a/orders-0/00000000000000000003.log"
	damaged := buildSegment(6, 0)
	damaged = damaged[:len(damaged)-1] + "x" + damaged[:30] // a wrong CRC, then a torn write
	b := newStoppedBroker()
	b.export.LeaderEpochs = map[string]int32{"orders": 5}
	b.files[first], b.files[second] = buildSegment(0, 0, 3, 4), buildSegment(3, 4, 1, 2)+damaged
	disk, e := b.build(t)
	for _, cut := range cutPower(disk, true, func(fsys vfs.FS) { requireDone(t, runConvert(t, fsys, b.file, e)) }) {
		requireDone(t, runConvert(t, cut, b.file, e))
		got := readTree(t, cut.Crash(nil), "/a/orders-0")
		if got[first] != buildSegment(0, 0, 1, 1) || got[second] != buildSegment(3, 1, 1, 2)+damaged ||
			got["/a/orders-0/leader-epoch-checkpoint"] != "0\n3\n0 0\n1 1\n2 5\n" {
			t.Fatalf("the files are %q", got)
		}
	}
}
