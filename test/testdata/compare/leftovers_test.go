package storage

import (
	"bufio"
	"fmt"
	"hash/crc32"
	"hash/fnv"
	"io"
	"math/rand/v2"
	"os"
	"runtime/debug"
	"strconv"
	"syscall"
	"testing"

	"weir/internal/base/clock"
	"weir/internal/base/vfs"
	"weir/internal/base/vfs/errfs"
	"weir/internal/base/vfs/memfs"
	"weir/internal/storage/segment"
)

// compareFiles fills a log directory with segments and with what interrupted deletions and compactions may leave.
func compareFiles(r *rand.Rand, write func(name string, data []byte)) (end int64) {
	put := func(base, end int64, suffix string, sparse bool) {
		var data []byte
		for at := base; at < end; at++ {
			if !sparse || r.IntN(3) > 0 {
				data = append(data, build(spec{at: at, size: 1 + len(suffix)})...) // the size shows where a record came from
			}
		}
		if sparse && len(data) > 0 && r.IntN(15) == 0 {
			data = data[:len(data)-1]
		}
		write(segment.Name(base, segment.ExtLog, suffix), data)
		for _, ext := range []string{segment.ExtIndex, segment.ExtTimeIndex, segment.ExtTxnIndex} {
			switch n := r.IntN(40); {
			case n == 0 && ext == segment.ExtIndex:
				write(segment.Name(base, ext, suffix), []byte{0, 0, 0, 1, 0, 0, 0, 7}) // points into a batch
			case n < 22:
				write(segment.Name(base, ext, suffix), nil)
			}
		}
	}
	bases := []int64{int64(r.IntN(2))}
	for range 1 + r.IntN(4) {
		bases = append(bases, bases[len(bases)-1]+1+r.Int64N(3))
	}
	n := len(bases) - 1
	for i := range n {
		put(bases[i], bases[i+1], []string{"", "", "", "", segment.SuffixDeleted}[r.IntN(5)], false)
	}
	for range r.IntN(4) {
		i := r.IntN(n)
		suffix := []string{segment.SuffixSwap, segment.SuffixSwap, segment.SuffixSwap, segment.SuffixCleaned}[r.IntN(4)]
		put(bases[i], bases[min(n, i+1+r.IntN(2))], suffix, true)
	}
	for range r.IntN(4) {
		ext := []string{segment.ExtLog, segment.ExtIndex, segment.ExtTimeIndex, segment.ExtTxnIndex, segment.ExtSnapshot, ".other"}[r.IntN(6)]
		suffix := []string{"", segment.SuffixDeleted, segment.SuffixCleaned, segment.SuffixSwap, ".swap.deleted"}[r.IntN(5)]
		write(segment.Name(r.Int64N(bases[n]+1), ext, suffix), nil)
	}
	return bases[n]
}

func comparePlay(t *testing.T, seed uint64, buffers *segment.Buffers, w io.Writer) {
	r := rand.New(rand.NewPCG(seed, 14))
	disk := memfs.New()
	check := func(err error) {
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
	list := func(when string) {
		files, err := disk.ReadDir(testDir)
		check(err)
		for _, f := range files {
			b, err := vfs.ReadFile(disk, testDir+"/"+f.Name())
			check(err)
			fmt.Fprintln(w, when, f.Name(), len(b), crc32.ChecksumIEEE(b))
		}
	}
	faults := errfs.Wrap(disk)
	e := &env{t: t, fs: faults, clock: clock.NewManual(start), cfg: topicConfig(), clean: r.IntN(2) == 0}
	e.cfg.SegmentIndexBytes = 96
	disk.SetNow(e.clock.Now)
	check(disk.MkdirAll(testDir, 0o755))
	end := compareFiles(r, func(name string, data []byte) {
		f, err := disk.Open(testDir+"/"+name, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o644)
		check(err)
		_, err = f.WriteAt(data, 0)
		check(err)
		check(f.Close())
	})
	e.point = []int64{0, end, r.Int64N(end + 1)}[r.IntN(3)]
	if os.Getenv("TRACE") != "" {
		fmt.Fprintln(w, "clean", e.clean, "recovery point", e.point)
		list("before")
	}
	rules := []errfs.Rule{{Op: errfs.ReadDir}, {Op: errfs.Remove, Path: "*.deleted"}, {Op: errfs.Remove, Path: "*.cleaned"},
		{Op: errfs.Remove, Path: "*.log"}, {Op: errfs.Rename, Path: "*.swap"}}
	n := r.IntN(60)
	if n < len(rules) {
		rules[n].Err = syscall.EIO
		faults.Set(rules[n])
	}
	o := e.options()
	o.Buffers = buffers
	l, err := Open(o)
	if err != nil && n < len(rules) { // which file fails first is up to the implementation
		fmt.Fprintln(w, "failed with fault", n)
		return
	}
	if err != nil {
		fmt.Fprintf(w, "%T %v\n", err, err)
		return
	}
	defer l.Abandon()
	fmt.Fprintln(w, l.Offsets(), l.RecoveryPoint(), l.MissingSegments(), "replaced", l.extent.replaced)
	list("after")
}

// TestCompare prints a digest for each of SEEDS seeds, or the trace of seed TRACE.
func TestCompare(t *testing.T) {
	debug.SetGCPercent(1000)
	out := bufio.NewWriter(os.Stdout)
	defer out.Flush()
	buffers := segment.NewBuffers()
	if seed, err := strconv.Atoi(os.Getenv("TRACE")); err == nil {
		comparePlay(t, uint64(seed), buffers, out)
		return
	}
	n, err := strconv.Atoi(os.Getenv("SEEDS"))
	if err != nil {
		t.Fatal(err)
	}
	for seed := range n {
		h := fnv.New64a()
		comparePlay(t, uint64(seed), buffers, h)
		fmt.Fprintf(out, "%d %x\n", seed, h.Sum64())
	}
}
