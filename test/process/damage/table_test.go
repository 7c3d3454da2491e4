package damage

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"

	"weir/internal/common/protocol/batch"
	"weir/test/harness/testnode"
)

// match returns the paths that match a pattern below the data directory, in order.
func (f files) match(pattern string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(f)), func(name string) bool {
		ok, err := path.Match(dataDir+"/"+pattern, name)
		return err != nil || !ok
	})
}

// targets returns one path for each kind of file and folder on the disk, so that a new kind joins the table by itself.
// Of numbered files it takes the first, the second and the last.
func (f files) targets() map[string]string {
	out := map[string]string{}
	for label, dir := range map[string]string{"root": "", "partition": "t-0/", "metadata": "__cluster_metadata-0/"} {
		for _, name := range f.match(dir + "*") {
			switch base, ext := path.Base(name), path.Ext(name); {
			case strings.HasSuffix(name, "/"):
				out[label+":folder"] = name
			case strings.HasPrefix(base, ".weir-boundary-"):
				out[label+":boundary"] = name
			case base[0] != '0':
				out[label+":"+base] = name
			default:
				all := f.match(dir + "0*" + ext)
				out[label+":first"+ext], out[label+":last"+ext] = all[0], all[len(all)-1]
				if len(all) > 2 {
					out[label+":middle"+ext] = all[1]
				}
			}
		}
	}
	return out
}

// harms returns the ways to damage one path.
func harms(name, content string) map[string]func(files) {
	remove := func(prefix, except string) func(files) {
		return func(f files) {
			maps.DeleteFunc(f, func(n, _ string) bool { return strings.HasPrefix(n, prefix) && n != except })
		}
	}
	cut := func(size int) func(files) { return func(f files) { f[name] = content[:size] } }
	flip := func(at int, bit byte) func(files) {
		return func(f files) {
			raw := []byte(content)
			raw[at] ^= bit
			f[name] = string(raw)
		}
	}
	out := map[string]func(files){"removed": remove(name, "")}
	if strings.HasSuffix(name, "/") {
		out["emptied"] = remove(name, name)
	}
	size := len(content)
	if size == 0 {
		return out
	}
	out["emptied"], out["truncated"], out["flipped"], out["flipped-end"] = cut(0), cut(size/2), flip(size/2, 1), flip(size-2, 1)
	switch path.Ext(name) {
	case ".log": // the CRC covers neither offset, length nor epoch
		var starts []int
		for b, rest, err := batch.Next([]byte(content)); err == nil; b, rest, err = batch.Next(rest) {
			starts = append(starts, size-len(rest)-b.Len())
		}
		middle, last := starts[len(starts)/2], starts[len(starts)-1]
		out["flipped-offset"], out["flipped-length"], out["flipped-epoch"] = flip(middle+6, 0x40), flip(middle+8, 1), flip(middle+15, 0x40)
		out["flipped-last-offset"], out["flipped-last-epoch"] = flip(last+6, 0x40), flip(last+15, 0x40)
		out["truncated-between-batches"], out["truncated-by-a-byte"] = cut(middle), cut(size-1)
		out["removed-with-indexes"] = remove(strings.TrimSuffix(name, "log"), "")
	case ".timeindex":
		out["flipped-to-the-past"] = flip(size-10, 1)
	case ".index":
		out["flipped-last-offset"] = flip(size-6, 1)
	case ".txnindex":
		out["flipped-producer"] = flip(size-25, 1)
	}
	return out
}

// sample is what runs without WEIR_FULL, by victim.
var sample = [3][]string{
	{
		"clean/partition:middle.log/flipped-length", "clean/partition:first.log/removed", "clean/metadata:folder/removed",
		"crashed/partition:first.log/removed-with-indexes",
	},
	{"clean/partition:middle.txnindex/removed", "clean/root:log-start-offset-checkpoint/flipped-end", "clean/root:meta.properties/emptied"},
	{"clean/partition:first.timeindex/flipped-to-the-past", "clean/partition:middle.log/flipped", "crashed/partition:middle.log/emptied"},
}

func TestDamagedDirectory(t *testing.T) {
	for victim := range int32(3) {
		t.Run(fmt.Sprint("node", victim), func(t *testing.T) {
			t.Parallel()
			p := prepare(t, victim)
			cells := map[string]func(*testing.T){}
			for stop, disks := range p.disks {
				for kind, name := range disks[victim].targets() {
					for how, harm := range harms(name, disks[victim][name]) {
						cells[path.Join(stop, kind, how)] = func(t *testing.T) { p.check(t, disks, name, harm) }
					}
				}
			}
			names := sample[victim]
			if testnode.Full() {
				names = slices.Sorted(maps.Keys(cells))
			}
			for _, name := range names {
				if cells[name] == nil {
					t.Fatalf("the table has no cell %s", name)
				}
				t.Run(name, cells[name])
			}
		})
	}
}

// check starts the cluster with one path damaged. The victim must come to lead and serve the right data. Only if the path is outside
// the partition's folder may it instead name the path in an error while the others serve. No response on the way may be wrong.
func (p *prepared) check(t *testing.T, disks [3]files, name string, harm func(files)) {
	disks[p.victim] = maps.Clone(disks[p.victim])
	harm(disks[p.victim])
	c := p.startAll(t, disks)
	victim := c[p.victim]
	testnode.Until(t, timeout, "the right data is served", func() error {
		for id, n := range c {
			if n.ended.Load() && (n != victim || !n.blames(name)) {
				t.Fatalf("node %d stopped; damaged was %s of node %d", id, name, p.victim)
			}
		}
		notLeading := p.lead(c)
		s, err := p.state(c)
		if err != nil {
			return err
		}
		if notLeading != nil && (strings.HasPrefix(name, dataDir+"/t-0/") || !victim.blames(name) || slices.Contains(s.ISR, p.victim)) {
			return notLeading
		}
		if err := p.query(c[s.Leader], func(what, got string) {
			if got != p.want[what] {
				t.Fatalf("node %d returned a wrong %s: %s, want %s", s.Leader, what, got, p.want[what])
			}
		}); err != nil {
			return err
		}
		if err := p.write(c[s.Leader]); err != nil {
			return err
		}
		t.Logf("outcome: victim serves %t, stopped %t", s.Leader == p.victim, victim.ended.Load())
		return nil
	})
	for id, n := range c {
		if n.stop(0); n == victim {
			continue
		}
		after := files{}.read(t, n.disk, dataDir)
		if !strings.HasPrefix(after.records(), disks[id].records()) ||
			!strings.Contains(after["/data/log-start-offset-checkpoint"], entry(logStart)) {
			t.Errorf("the replica on node %d has changed", id)
		}
	}
}

func (f files) records() string {
	var all strings.Builder
	for _, name := range f.match("t-0/*.log") {
		all.WriteString(f[name])
	}
	return all.String()
}

// blames reports whether the node has logged an error that names the path.
func (n *node) blames(name string) bool {
	for line := range strings.Lines(n.logText()) {
		if strings.Contains(line, "level=ERROR") && strings.Contains(line, path.Base(name)) {
			return true
		}
	}
	return false
}
