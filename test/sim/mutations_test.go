package sim

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// mutation is one planted bug. It takes several edits where the product has several defences.
type mutation struct {
	name, why string
	edits     []edit
	only      string // pattern of the settings in which the bug can show
	inJournal bool   // TestJournalSimulation must find it, not the cluster
}

// edit replaces the text old of a file.
type edit struct{ file, old, new string }

const root = "../.."

func mutations(t *testing.T) []mutation {
	t.Helper()
	raw, err := os.ReadFile("mutations.txt")
	if err != nil {
		t.Fatal(err)
	}
	var out []mutation
	for i, line := range strings.Split(string(raw), "\n") {
		m := &mutation{}
		if len(out) > 0 {
			m = &out[len(out)-1]
		}
		switch {
		case strings.HasPrefix(line, "== "):
			name, why, ok := strings.Cut(line[3:], ": ")
			if !ok {
				t.Fatalf("mutations.txt:%d: no explanation", i+1)
			}
			out = append(out, mutation{name: name, why: why, only: "^Storage:false"})
		case strings.HasPrefix(line, "file "):
			m.edits = append(m.edits, edit{file: line[5:]})
		case line == "journal":
			m.inJournal = true
		case strings.HasPrefix(line, "only "):
			m.only = line[5:]
		case strings.HasPrefix(line, "-"):
			m.edits[len(m.edits)-1].old += line[1:] + "\n"
		case strings.HasPrefix(line, "+"):
			m.edits[len(m.edits)-1].new += line[1:] + "\n"
		case line != "" && line[0] != '#':
			t.Fatalf("mutations.txt:%d: %q is nothing that this file has", i+1, line)
		}
	}
	return out
}

// plant returns the changed files by their paths.
func (m mutation) plant(t *testing.T) map[string]string {
	t.Helper()
	changed := map[string]string{}
	for _, e := range m.edits {
		path, err := filepath.Abs(filepath.Join(root, e.file))
		if err != nil {
			t.Fatal(err)
		}
		raw, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		text := cmp.Or(changed[path], string(raw))
		if n := strings.Count(text, e.old); n != 1 || e.old == e.new {
			t.Fatalf("%s: the old text stands %d times in %s: bring mutations.txt up to date", m.name, n, e.file)
		}
		changed[path] = strings.Replace(text, e.old, e.new, 1)
	}
	return changed
}

// TestMutationsFit: each mutation can be planted in the code of today.
func TestMutationsFit(t *testing.T) {
	list := mutations(t)
	if len(list) < 12 {
		t.Errorf("only %d mutations", len(list))
	}
	for _, m := range list {
		t.Run(m.name, func(t *testing.T) {
			m.plant(t)
			m.rangeLength(t, minSeeds)
		})
	}
}

// huntRange is how many seeds are searched, and minSeeds how many of those must match.
const huntRange, minSeeds = 200_000, 100

// described caches the settings of seeds.
var described = map[int]string{}

// firstSeed returns where the search begins.
func (m mutation) firstSeed() int {
	if strings.HasPrefix(m.only, "Mirrored:true") {
		return FirstMirrorSeed
	}
	return 1
}

// rangeLength returns the length of the range in which at most limit seeds have the mutation's settings.
func (m mutation) rangeLength(t *testing.T, limit int) int {
	t.Helper()
	only, matches, seed := regexp.MustCompile(m.only), 0, 0
	for ; seed < huntRange && matches < limit; seed++ {
		number := m.firstSeed() + seed
		if described[number] == "" {
			described[number] = settingsOf(uint64(number)).String()
		}
		if only.MatchString(described[number]) {
			matches++
		}
	}
	if matches < minSeeds {
		t.Fatalf("%s: too few seeds match %q", m.name, m.only)
	}
	return seed
}
