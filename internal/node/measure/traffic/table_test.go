package traffic

import (
	"encoding/json"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"weir/internal/common/protocol/uuid"
	"weir/test/harness/testseed"
)

const hourMs = 3_600_000

func at(ms int64) ClockReading { return ClockReading{MonotonicMs: ms, WallMs: 1e12 + ms} }

func sample(id string, requests int64) *Sample {
	return &Sample{
		Source: Source{Client{User: "shop", ID: id}, "10.0.0.1"},
		Counts: Counts{Requests: requests, BusyNanos: 1000 * requests, Connects: 1},
		APIs:   []API{{3, requests, 1000 * requests}},
	}
}

func topicID(n int) uuid.UUID { return uuid.UUID{1, byte(n), byte(n >> 8)} }

func use(id string, topic int, write bool, transfer Transfer) *Sample {
	s := sample(id, 1)
	s.Topics = map[Access]Transfer{{topicID(topic), write}: transfer}
	return s
}

func TestWindowsShowNowAndAnHourAgo(t *testing.T) {
	table := NewTable(at(0))
	const periodMs = 5000
	for ms := int64(periodMs); ms <= 2*hourMs; ms += periodMs {
		requests := int64(5)
		if ms > 1.5*hourMs {
			requests = 50
		}
		table.Add(sample("app", requests), at(ms))
		table.Rotate(at(ms))
	}
	r := table.Report(nil, at(2*hourMs))
	now, before := 1000*r.Rows[0].Now.Requests/r.NowMs, 1000*r.Rows[0].Before.Requests/r.BeforeMs
	if now != 10 || before != 1 || r.BeforeAgeMs < hourMs || r.BeforeAgeMs > 1.1*hourMs {
		t.Errorf("%d requests a second now, and %d at an age of %d ms", now, before, r.BeforeAgeMs)
	}
}

func TestInventedIDsAddUpToOneRow(t *testing.T) {
	for _, ids := range []int{manyIDs, 20 * maxRows} {
		table := NewTable(at(0))
		steady := sample("steady", 3)
		table.Add(steady, at(1))
		for i := range ids {
			table.Add(sample(fmt.Sprint("random-", i), 1), at(1))
			table.Add(sample("reconnects", 1), at(1))
		}
		got := map[Client]int64{}
		for _, r := range table.Report(map[Source]Open{steady.Source: {Connections: 1}}, at(2)).Rows {
			got[r.Client] += r.Now.Requests
		}
		many, reconnects := got[Client{User: "shop", ManyIDs: true}], got[Client{User: "shop", ID: "reconnects"}]
		if len(got) != 3 || many != int64(ids) || reconnects != int64(ids) || got[steady.Client] != 3 {
			t.Errorf("%d ids: %d rows, %d and %d requests", ids, len(got), many, reconnects)
		}
	}
}

func TestClientsThatEndTogetherKeepTheirNames(t *testing.T) {
	table := NewTable(at(0))
	for i := range 2 * manyIDs {
		s := sample(fmt.Sprint("service-", i), 100)
		s.Connects = 0
		table.Add(s, at(1))
	}
	if rows := table.Report(nil, at(2)).Rows; len(rows) != 2*manyIDs {
		t.Errorf("got %d rows, want %d", len(rows), 2*manyIDs)
	}
}

func TestManyUsersKeepTheSumAndTheBound(t *testing.T) {
	table := NewTable(at(0))
	for i := range 5 * maxRows {
		s := sample("app", 1)
		s.User = fmt.Sprint("user-", i)
		table.Add(s, at(1))
	}
	var sum int64
	rows := table.Report(nil, at(2)).Rows
	for _, r := range rows {
		sum += r.Now.Requests
	}
	if len(rows) > maxRows || sum != 5*maxRows {
		t.Errorf("%d rows with %d requests", len(rows), sum)
	}
}

func TestTopicKeepsItsHeaviestUsersAndIgnoresPassiveOnes(t *testing.T) {
	table := NewTable(at(0))
	table.Add(use("heavy", 1, true, Transfer{Name: "orders", Bytes: 5000}), at(1000))
	for i := range 100 {
		table.Add(use(fmt.Sprint("light-", i), 1, true, Transfer{Name: "orders", Bytes: 1}), at(2000))
	}
	table.Add(use("weir-backup", 1, false, Transfer{Name: "orders", Bytes: 7, Passive: true}), at(2000))
	got := table.DescribeTopic(topicID(1), at(5000))
	writers := got.Writes.Users
	if len(writers) != maxActivityUsers || writers[0].ID != "heavy" || writers[0].BytesPerSecond != 1000 {
		t.Errorf("writers: %+v", writers)
	}
	if !got.Writes.Omitted || got.Writes.Last.AgeMs != 3000 || got.Reads.Last != nil || got.WatchedMs != 4000 {
		t.Errorf("got %+v", got)
	}
	report := table.Report(nil, at(5000))
	if report.Topics = table.ListTopics(); report.Topics[0] != (TopicBytes{"orders", 5100, 7}) {
		t.Errorf("topics: %+v", report.Topics)
	}
	report.HideTopics(func(string) bool { return false })
	if text, _ := json.Marshal(report); strings.Contains(string(text), "orders") {
		t.Errorf("a hidden topic shows in %s", text)
	}
}

func TestWatchingContinuesOnlyWithCompleteEvidence(t *testing.T) {
	for name, c := range map[string]struct {
		stopped, clean, watchedMs int64
		brokers                   []int32
	}{
		"clean restart":     {7, 7, hourMs + 10, []int32{1, 2, 3}},
		"crash":             {NoEpoch, NoEpoch, 10, []int32{1, 2}},
		"crash after start": {7, NoEpoch, 10, []int32{1, 2}},
		"another program":   {7, 9, 10, []int32{1, 2}},
		"a broker has left": {7, 7, 10, []int32{1}},
	} {
		old := NewTable(at(0))
		old.SetBrokers([]int32{1, 2}, at(0))
		old.Add(use("ledger", 1, false, Transfer{Name: "orders"}), at(0))
		data, _ := old.Save(c.stopped, at(hourMs)).Encode()
		hint, err := ParseHint(data)
		if err != nil {
			t.Fatal(err)
		}
		start := ClockReading{WallMs: 9e12} // the wall clock has jumped
		table := NewTable(start)
		table.Restore(hint, c.clean, start)
		table.SetBrokers(c.brokers, start)
		got := table.DescribeTopic(topicID(1), ClockReading{10, 9e12})
		if got.WatchedMs != c.watchedMs || got.Reads.Last.AgeMs != hourMs+10 || got.Reads.Users[0].ID != "ledger" {
			t.Errorf("%s: %+v", name, got)
		}
		if unknown := table.DescribeTopic(topicID(2), at(hourMs)); unknown.WatchedMs != 0 {
			t.Errorf("%s: an unknown topic has been watched for %d ms", name, unknown.WatchedMs)
		}
		if _, err := ParseHint([]byte(strings.Replace(string(data), "3600000", "9600000", 1))); err == nil {
			t.Errorf("%s: a damaged hint was accepted", name)
		}
	}
}

func TestMemoryWithAMillionIDsAnd50000Topics(t *testing.T) {
	ids := testseed.Scale(100_000, 1_000_000) // both fill every bound
	measure := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	empty, table, padding := measure(), NewTable(at(0)), strings.Repeat("x", maxNameBytes)
	var most int64
	for i := range ids {
		now := at(int64(i) * 2 * hourMs / int64(ids))
		table.Add(use(SanitizeName(fmt.Sprint(i, padding)), i%50_000, i%3 == 0, Transfer{Name: "topic", Bytes: 1}), now)
		if i%(ids/50) == 0 {
			table.Rotate(now)
		}
		if i%(ids/5) == ids/5-1 {
			most = max(most, measure()-empty)
		}
	}
	runtime.KeepAlive(table)
	t.Logf("%d ids: %.1f MB", ids, float64(most)/1e6)
	if most > 30e6 {
		t.Errorf("the table takes %d bytes", most)
	}
}

func FuzzParse(f *testing.F) {
	f.Add(`{"nowMs":1,"rows":[null]}`)
	f.Add(`{"nowMs":1,"rows":[{"id":"a","topics":[{"topic":"t"}]}]}`)
	f.Add(`{"version":1,"topics":[{"watchedMs":5,"reads":{"last":{"ageMs":1},"users":[{"id":"a"}]}}]}`)
	f.Add("\x1b[2J\xff" + strings.Repeat("é", 300))
	f.Fuzz(func(t *testing.T, text string) {
		name := SanitizeName(text)
		if !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl) ||
			len(name) > maxNameBytes+len(cutMark) || IsExact(name) && name != text {
			t.Errorf("%q became %q", text, name)
		}
		if report, err := ParseReport(text); err == nil {
			report.HideTopics(func(string) bool { return false })
		}
		if use, err := ParseTopicUse(text); err == nil {
			use.HideUsers()
		}
		if hint, err := ParseHint([]byte(checksum([]byte(text)) + "\n" + text)); err == nil {
			table := NewTable(at(0))
			table.Restore(hint, 0, at(0))
			table.Save(0, at(1))
		}
	})
}
