package security

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/testnode"
)

var rewrite = flag.Bool("rewrite", false, "record the authorization tables from Apache Kafka")

// tableKind is a file of responses with the users and the setting under which it was recorded.
type tableKind struct {
	path    string
	users   []user
	open    bool
	byGroup bool // the users get their ACLs through groups
}

func closedTable() tableKind {
	return tableKind{path: "testdata/authorization.txt", users: tableUsers()}
}

func openTable() tableKind {
	return tableKind{path: "testdata/authorization-open.txt", users: openUsers(), open: true}
}

func groupTable() tableKind {
	kind := closedTable()
	kind.byGroup = true
	return kind
}

func TestAuthorizationKafka(t *testing.T) {
	testnode.NeedsInterop(t)
	for name, kind := range map[string]tableKind{"closed": closedTable(), "open": openTable()} {
		t.Run(name, func(t *testing.T) {
			f := startFixture(t, kind, testnode.Member{System: testnode.Apache})
			served := f.servedVersions()
			produce := served["broker Produce"]
			served["broker Produce"] = versionRange{3, produce.max} // it advertises versions that it does not serve
			got := f.fillTable(kind, served, nil)
			if *rewrite {
				got.write(t, kind)
			}
			compareTables(t, kind.users, got, readTable(t, kind.path, kind.users))
		})
	}
}

func TestAuthorizationWeir(t *testing.T) {
	if *rewrite {
		t.Skip("the tables are being recorded")
	}
	combined, separate := []testnode.Member{{}}, []testnode.Member{{Roles: testnode.BrokerOnly}, {Roles: testnode.ControllerOnly}}
	for _, c := range []struct {
		name    string
		kind    tableKind
		members []testnode.Member
	}{
		{"combined", closedTable(), combined},
		{"dedicated controller", closedTable(), separate},
		{"open", openTable(), separate},
		{"groups", groupTable(), separate},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.name == "combined" || c.name == "groups" {
				testnode.SkipIfShort(t)
			}
			t.Parallel()
			want := readTable(t, c.kind.path, c.kind.users)
			f := startFixture(t, c.kind, c.members...)
			served := f.servedVersions()
			got := f.fillTable(c.kind, want.served, func(p *probe, listener string, lowest int16, row map[string]string) {
				if own, _ := p.versions(listener, served); !p.has("topic") {
					f.checkDroppedVersions(p, listener, versionRange{own.min, lowest - 1}, row)
				}
			})
			if !c.kind.open {
				want.checkCovers(t, served)
			}
			want.override(t, readTable(t, strings.TrimSuffix(c.kind.path, ".txt")+"-weir.txt", c.kind.users))
			compareTables(t, c.kind.users, got, want)
		})
	}
}

// table holds the responses by row ("LISTENER API VERSION TITLE") and user.
type table struct {
	served map[string]versionRange // by "LISTENER API"
	order  []string
	rows   map[string]map[string]string
}

func (f *fixture) servedVersions() map[string]versionRange {
	served := map[string]versionRange{}
	for _, listener := range tableListeners {
		res, err := f.superUser(listener).do(&kmsg.ApiVersionsRequest{})
		if err != nil {
			f.t.Fatal(err)
		}
		for _, k := range res.(*kmsg.ApiVersionsResponse).ApiKeys {
			served[listener+" "+kmsg.NameForKey(k.ApiKey)] = versionRange{k.MinVersion, k.MaxVersion}
		}
	}
	return served
}

// fillTable sends all requests. After the lowest version of each it calls onLowest, if that is not nil.
func (f *fixture) fillTable(
	kind tableKind, served map[string]versionRange, onLowest func(p *probe, listener string, version int16, row map[string]string),
) *table {
	out := &table{served: map[string]versionRange{}, rows: map[string]map[string]string{}}
	for _, p := range readProbes(f.t) {
		for _, listener := range tableListeners {
			r, ok := p.versions(listener, served)
			if !ok || kind.open && !p.has("open") {
				continue
			}
			api := listener + " " + p.key.Name()
			out.served[api] = served[api]
			for _, version := range slices.Compact([]int16{r.min, r.max}) {
				name := fmt.Sprintf("%s v%d %s", api, version, p.title)
				out.order, out.rows[name] = append(out.order, name), f.ask(p, listener, version)
				if version == r.min && onLowest != nil {
					onLowest(p, listener, version, out.rows[name])
				}
			}
		}
	}
	return out
}

// checkDroppedVersions checks that versions which only Weir serves deny the same as the lowest version of Kafka.
func (f *fixture) checkDroppedVersions(p *probe, listener string, dropped versionRange, lowest map[string]string) {
	const denial = "AUTHORIZATION_FAILED"
	for version := dropped.min; version <= dropped.max; version++ {
		for name, got := range f.ask(p, listener, version) {
			if strings.Count(got, denial) != strings.Count(lowest[name], denial) {
				f.t.Errorf("%s %s v%d %s, user %s:\n got %s\nnext %s", listener, p.key.Name(), version, p.title, name, got, lowest[name])
			}
		}
	}
}

// checkCovers fails unless the highest version of each served API has a row.
func (tb *table) checkCovers(t *testing.T, served map[string]versionRange) {
	t.Helper()
	for api, r := range served {
		prefix := fmt.Sprintf("%s v%d ", api, r.max)
		if !slices.ContainsFunc(tb.order, func(name string) bool { return strings.HasPrefix(name, prefix) }) {
			t.Errorf("%shas no row: add a request to testdata/authorization-requests.txt, and record the table", prefix)
		}
	}
}

// override replaces the rows in which Weir differs on purpose.
func (tb *table) override(t *testing.T, own *table) {
	t.Helper()
	for name, row := range own.rows {
		if tb.rows[name] == nil || maps.Equal(tb.rows[name], row) {
			t.Errorf("%q is listed as a difference, but is none", name)
		}
		tb.rows[name] = row
	}
}

func compareTables(t *testing.T, users []user, got, want *table) {
	t.Helper()
	if !slices.Equal(got.order, want.order) {
		t.Errorf("the requests make %d rows, which are not the %d of the table: record it with -rewrite", len(got.order), len(want.order))
	}
	for _, name := range got.order {
		differences := map[string][]string{}
		for _, u := range users {
			if g, w := got.rows[name][u.name], want.rows[name][u.name]; g != w {
				text := fmt.Sprintf("\n got %s\nwant %s", g, w)
				differences[text] = append(differences[text], u.name)
			}
		}
		for text, names := range differences {
			t.Errorf("%s, users %v:%s", name, names, text)
		}
	}
}

const (
	tableHeader = `# Apache Kafka's responses to authorization-requests.txt, recorded with -rewrite (go doc ./test/process/security).
# Each row lists users and what they get; "others" are all remaining users. #name is a topic's id.

`
	otherUsers = "others"
)

func (tb *table) write(t *testing.T, kind tableKind) {
	t.Helper()
	var b strings.Builder
	b.WriteString(tableHeader)
	for _, api := range slices.Sorted(maps.Keys(tb.served)) {
		fmt.Fprintf(&b, "versions %s %d %d\n", api, tb.served[api].min, tb.served[api].max)
	}
	for _, name := range tb.order {
		fmt.Fprintf(&b, "\n%s\n", name)
		var responses []string
		users := map[string][]string{}
		for _, u := range kind.users {
			response := tb.rows[name][u.name]
			if users[response] == nil {
				responses = append(responses, response)
			}
			users[response] = append(users[response], u.name)
		}
		for _, response := range responses[1:] {
			fmt.Fprintf(&b, "\t%s: %s\n", strings.Join(users[response], " "), response)
		}
		fmt.Fprintf(&b, "\t%s: %s\n", otherUsers, responses[0]) // that of the user without ACLs
	}
	if err := os.WriteFile(kind.path, []byte(b.String()), 0o644); err != nil {
		t.Fatal(err)
	}
}

func readTable(t *testing.T, path string, users []user) *table {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	tb := &table{served: map[string]versionRange{}, rows: map[string]map[string]string{}}
	var row map[string]string
	for line := range strings.SplitSeq(string(text), "\n") {
		switch {
		case line == "" || line[0] == '#':
		case strings.HasPrefix(line, "versions "):
			var listener, api string
			var r versionRange
			if _, err := fmt.Sscanf(line, "versions %s %s %d %d", &listener, &api, &r.min, &r.max); err != nil {
				t.Fatalf("%s: %q: %v", path, line, err)
			}
			tb.served[listener+" "+api] = r
		case line[0] == '\t':
			names, response, _ := strings.Cut(line[1:], ": ")
			listed := strings.Fields(names)
			for _, u := range users {
				if row[u.name] == "" && (names == otherUsers || slices.Contains(listed, u.name)) {
					row[u.name] = response
				}
			}
		default:
			row = map[string]string{}
			tb.order, tb.rows[line] = append(tb.order, line), row
		}
	}
	return tb
}
