package storage

import (
	"bufio"
	"fmt"
	"hash/fnv"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"runtime/debug"
	"strconv"
	"strings"
	"testing"

	"weir/internal/storage/segment"
)

func comparePlay(t *testing.T, seed uint64, buffers *segment.Buffers, w io.Writer) {
	r := rand.New(rand.NewPCG(seed, 14))
	s := newProducerScript(t, buffers)
	defer func() { s.log.Abandon() }()
	pick := func(x ...int) int { return x[r.IntN(len(x))] }
	word := func(x ...string) string { return x[r.IntN(len(x))] }
	ids, firstEpoch, calm := pick(1, 2, 4), pick(0, 0, 0, 1, 32766), r.IntN(4) == 0
	var sent []string
	var snapshots []int64
	guards := map[int]string{}
	ends := []int64{0}
	do := func(format string, a ...any) string {
		c := fmt.Sprintf(format, a...)
		got := s.run(c)
		run, err := s.log.BeginCompaction()
		s.check(err)
		fmt.Fprintln(w, c, "->", got, "\n   ", s.log.Offsets(), s.log.ProducerCount(), s.run("late"))
		last := run.LastRecords()
		for _, p := range s.log.ActiveProducers() {
			fmt.Fprintln(w, "   ", p, last[p.ProducerID])
		}
		return got
	}
	files := func() {
		fmt.Fprintln(w, "    aborted", s.run("aborted below=999999"))
		snapshots = snapshots[:0]
		for _, name := range strings.Split(strings.Trim(s.run("snapshots"), "[]"), ", ") {
			if at, err := strconv.ParseInt(name, 10, 64); err == nil && at > s.log.LogStart() {
				snapshots = append(snapshots, at)
				fmt.Fprintln(w, "    snapshot", at, s.run("bytes at="+name))
			}
		}
	}
	// next is a mostly plausible epoch and sequence of a producer.
	next := func(p int, stray bool) (e, seq int, open bool) {
		e, seq = firstEpoch, pick(0, 0, 0, 3, math.MaxInt32-1)
		for _, x := range s.log.ActiveProducers() {
			if x.ProducerID == int64(p) && x.ProducerEpoch >= 0 {
				e, seq, open = int(x.ProducerEpoch), int(x.LastSequence)+1, x.TxnStartOffset >= 0
			}
		}
		if stray && r.IntN(6) == 0 {
			e, seq = min(max(e+pick(-1, 1, 1), 0), 32767), pick(0, 0, seq)
		}
		if stray && r.IntN(7) == 0 {
			seq += pick(-1, 1, 2)
		}
		return e, seq & math.MaxInt32, open
	}
	for range 50 {
		p := r.IntN(ids)
		e, seq, open := next(p, !calm)
		if end := s.log.LogEnd(); end > ends[len(ends)-1] {
			ends = append(ends, end)
		}
		full := ""
		if r.IntN(25) == 0 {
			full = "full *.log "
		}
		n := r.IntN(100)
		if calm && r.IntN(2) == 0 {
			n = r.IntN(38)
		}
		switch {
		case n < 30:
			kind := word("data", "txn")
			if open && r.IntN(6) > 0 {
				kind = "txn"
			}
			b := fmt.Sprintf("%s p=%d e=%d seq=%d n=%d", kind, p, e, seq, pick(1, 1, 2, 3))
			if r.IntN(20) == 0 {
				b += word(" ts=-1", " ts=1000")
			}
			sent = append(sent, b)
			do("%s%s %s%s", full, word("client", "client", "client", "client", "coordinator", "follower"), b,
				word("", guards[p], guards[p], fmt.Sprint(" guard=", r.IntN(len(s.guards)))))
		case n < 38:
			if len(sent) > 0 {
				do("client %s%s", sent[len(sent)-1-r.IntN(min(8, len(sent)))], guards[p])
			}
		case n < 48:
			if g := do("verify p=%d e=%d seq=%d tv=%d", p, e, pick(seq, seq, seq, seq, 0, -1), pick(1, 2)); g[0] != '!' {
				guards[p] = " " + g
			}
		case n < 60:
			do("%s%s %s p=%d e=%d c=%d tv=%d guard=0", full, word("coordinator", "coordinator", "follower"),
				word("abort", "commit"), p, min(e+pick(0, 0, 1), 32767), pick(0, 1, 1, 1, 2), pick(0, 1, 2, 2))
		case n < 68:
			var list []string
			bump := 0 // within one append a producer's epoch does not fall
			for i := range 1 + r.IntN(7) {
				p := r.IntN(ids)
				e, seq, _ := next(p, false)
				bump += pick(0, 0, 0, 0, 0, 1)
				kind := word("txn", "txn", "txn", "txn", "data", "abort", "abort", "commit", "emptied", "control")
				list = append(list, fmt.Sprintf("%s p=%d e=%d seq=%d c=1", kind, p, min(e+bump, 32767), (seq+i)&math.MaxInt32))
			}
			do("%sfollower %s", full, strings.Join(list, " + "))
		case n < 70:
			do("client data p=-1")
		case n < 77:
			do("hw at=%d", s.log.LogEnd()-int64(pick(0, 0, 1, 2, 5)))
		case n < 82:
			do("advance ms=%d", pick(1, 99, 100, 100, 1_200_000, 86_400_000))
		case n < 85:
			do("expire ms=%d", pick(100, 86_400_000))
		case n < 89:
			do("%sroll", word("", "", "", "", "full *.snapshot "))
			if r.IntN(2) == 0 {
				do("flush")
			}
		case n < 91:
			do("start at=%d", r.Int64N(s.log.HighWatermark()+1))
			if r.IntN(2) == 0 {
				do("retain")
			}
		case n < 95:
			if r.IntN(10) == 0 {
				do("empty at=%d", r.IntN(30))
				ends = []int64{s.log.LogEnd()}
			} else {
				ends = ends[:max(1, len(ends)-r.IntN(5))]
				do("truncate at=%d", ends[len(ends)-1])
			}
		case n < 96:
			if files(); len(snapshots) > 0 {
				do("corrupt at=%d", snapshots[r.IntN(len(snapshots))])
			}
		default:
			do("%s", word("close", "close", "crash", "kill"))
			clear(guards)
		}
		if n >= 85 {
			files()
		}
	}
	do("roll")
	files()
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
