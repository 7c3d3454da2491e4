package waste

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/measure/traffic"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/load"
)

// app is what a client does in each second. It is spinner of user shop unless a test changes that.
type app struct {
	traffic.Source
	broker      int32
	connections int
	key         kmsg.Key
	each        time.Duration
	counts      traffic.Counts
	from, until int64 // seconds; 0 means always
}

func send(key kmsg.Key, perSecond int64, connections int) app {
	return app{
		Source: traffic.Source{Client: traffic.Client{User: "shop", ID: "spinner"}, Address: "10.0.0.7"},
		key:    key, connections: connections, each: 40 * time.Microsecond, counts: traffic.Counts{Requests: perSecond},
	}
}

func (a app) with(change func(*app)) app {
	change(&a)
	return a
}

func (a app) as(user, id string) app { return a.with(func(a *app) { a.User, a.ID = user, id }) }
func (a app) at(address string) app  { return a.with(func(a *app) { a.Address = address }) }

// run feeds the brokers' real tables for 32 seconds, so their reports begin at second 20.
func run(apps []app) load.Load {
	const seconds = 32
	l := load.Load{Reports: map[int32]traffic.Report{}}
	for broker := range int32(2) {
		table, open := traffic.NewTable(traffic.ClockReading{}), map[traffic.Source]traffic.Open{}
		for second := range int64(seconds) {
			now := traffic.ClockReading{MonotonicMs: 1000 * second}
			if second%5 == 0 {
				table.Rotate(now)
			}
			for _, a := range apps {
				if a.broker != broker || second < a.from || a.until > 0 && second >= a.until {
					continue
				}
				a.counts.BusyNanos = a.counts.Requests * int64(a.each)
				api := traffic.API{Key: a.key.Int16(), Requests: a.counts.Requests, BusyNanos: a.counts.BusyNanos}
				table.Add(&traffic.Sample{Source: a.Source, Counts: a.counts, APIs: []traffic.API{api}}, now)
				open[a.Source] = traffic.Open{Connections: a.connections}
			}
		}
		l.Reports[broker] = table.Report(open, traffic.ClockReading{MonotonicMs: 1000 * seconds})
	}
	return l
}

func limit(key string, value float64, entity map[string]*string) []admin.Quota {
	return []admin.Quota{{Entity: entity, Limits: map[string]float64{key: value}}}
}

var (
	metadata  = send(kmsg.Metadata, 9000, 24)
	throttled = metadata.with(func(a *app) { a.counts.Throttled = 3 })
	spinning  = send(kmsg.Fetch, 1000, 1).with(func(a *app) {
		a.counts.EmptyFetches, a.counts.NoWaitFetches = 1000, 1000
	})
	reconnect = send(kmsg.Produce, 900, 1).with(func(a *app) { a.counts.Connects = 300 })
	reading   = send(kmsg.Fetch, 5, 1).with(func(a *app) { a.broker, a.counts.Read = 1, 1e6 })
	ofShop    = map[string]*string{"user": new("shop")}
	longID    = strings.Repeat("x", 300)
)

func limitID(id string) []admin.Quota {
	return limit(RequestKey, 900, map[string]*string{"user": new("shop"), "client-id": &id})
}

func TestWhatCountsAsALoop(t *testing.T) {
	const none = Kind(-1)
	for name, c := range map[string]struct {
		apps   []app
		quotas []admin.Quota
		want   Kind
	}{
		"metadata":            {[]app{metadata}, nil, Metadata},
		"begun 12 s ago":      {[]app{metadata.with(func(a *app) { a.from = 20 })}, nil, Metadata},
		"slow metadata":       {[]app{send(kmsg.Metadata, 50, 2).with(func(a *app) { a.each = 1e7 })}, nil, Metadata},
		"one among its fleet": {[]app{metadata, send(kmsg.Produce, 50, 5000).at("10.0.0.8")}, nil, Metadata},
		"commits":             {[]app{send(kmsg.OffsetCommit, 500, 24)}, nil, Commits},
		"commits of records":  {[]app{send(kmsg.OffsetCommit, 5000, 4), reading}, nil, Commits},
		"empty fetches":       {[]app{spinning}, nil, EmptyFetches},
		"reconnects":          {[]app{reconnect}, nil, Reconnects},
		"a loose quota":       {[]app{metadata}, limit(RequestKey, 900, ofShop), Metadata},
		"another quota":       {[]app{throttled}, limit("producer_byte_rate", 1, ofShop), Metadata},

		"a large producer":    {[]app{send(kmsg.Produce, 90_000, 4)}, nil, none},
		"mostly useful work":  {[]app{send(kmsg.Produce, 90_000, 24), metadata}, nil, none},
		"a large fleet":       {[]app{send(kmsg.Metadata, 8000, 2000)}, nil, none},
		"an idle cluster":     {[]app{send(kmsg.Metadata, 100, 1).with(func(a *app) { a.each = 1e6 })}, nil, none},
		"little time":         {[]app{send(kmsg.Metadata, 400, 1).with(func(a *app) { a.each = 5000 })}, nil, none},
		"a follower":          {[]app{spinning.with(func(a *app) { a.Kind = traffic.Node })}, nil, none},
		"a past burst":        {[]app{metadata.with(func(a *app) { a.from, a.until = 23, 28 })}, nil, none},
		"a present burst":     {[]app{metadata.with(func(a *app) { a.from = 27 })}, nil, none},
		"a wait of 1 ms":      {[]app{spinning.with(func(a *app) { a.counts.NoWaitFetches = 0 })}, nil, none},
		"a commit per record": {[]app{send(kmsg.OffsetCommit, 900, 2), reading}, nil, none},
		"lasting connections": {[]app{reconnect.with(func(a *app) { a.counts.Requests = 90_000 })}, nil, none},
		"a long id held down": {[]app{throttled.as("shop", traffic.SanitizeName(longID))}, limitID(longID), none},
		"held down":           {[]app{throttled}, limit(RequestKey, 30, ofShop), none},
		"a limited address":   {[]app{reconnect}, limit(ConnectionKey, 300, map[string]*string{"ip": nil}), none},
	} {
		got := none
		loops := Find(run(c.apps), c.quotas)
		if len(loops) > 0 {
			got = loops[0].Kind
		}
		if got != c.want || len(loops) > 1 {
			t.Errorf("%s: got %+v, want kind %d", name, loops, c.want)
		}
	}
}

func TestANewBrokerJudgesNobody(t *testing.T) {
	l := run([]app{metadata})
	report := l.Reports[0]
	report.NowMs, report.PeriodsMs = 3000, [3]int64{0, 3000}
	l.Reports[0] = report
	if loops := Find(l, nil); len(loops) > 0 {
		t.Errorf("got %+v", loops)
	}
}

func TestTheQuotaForALoop(t *testing.T) {
	manyIDs := metadata.as("shop", "").with(func(a *app) { a.ManyIDs = true })
	neighbour := send(kmsg.Produce, 10, 1).as("shop", "till")
	node := neighbour.with(func(a *app) { a.Kind = traffic.Node })
	const both, user = "--user=shop --client-id=spinner request_percentage=", "--user=shop request_percentage=1"
	for name, c := range map[string]struct {
		apps        []app
		quotas      []admin.Quota
		want, slows string
	}{
		"alone":         {[]app{metadata, neighbour}, nil, both + "1", "no other client"},
		"a light loop":  {[]app{spinning}, nil, both + "0.2", "no other client"},
		"a shared id":   {[]app{metadata, send(kmsg.Produce, 1000, 9).at("10.0.0.8")}, nil, both + "6", "at 10.0.0.8"},
		"a busy fleet":  {[]app{metadata, send(kmsg.Produce, 90_000, 9).at("10.0.0.8")}, nil, "", ""},
		"many ids":      {[]app{manyIDs, neighbour}, nil, user, "till of user shop"},
		"an escaped id": {[]app{metadata.as("shop", traffic.SanitizeName("a\n"))}, nil, user, "of this user"},
		"a star":        {[]app{metadata.as("shop", "*")}, nil, user, "of this user"},
		"a shell's words": {
			[]app{metadata.as("CN=a b", "$(x)'")}, nil,
			`--user='CN=a b' --client-id='$(x)'\''' request_percentage=1`, "no other client",
		},
		"overridden": {
			[]app{manyIDs}, limit(RequestKey, 900, map[string]*string{"user": new("shop"), "client-id": nil}), "", "",
		},
		"a neighbour with its own quota": {[]app{manyIDs, neighbour}, limitID("till"), user, "no other client"},
		"a busy neighbour with its own quota": {
			[]app{manyIDs, send(kmsg.Produce, 90_000, 9).as("shop", "till")}, limitID("till"), user, "no other client",
		},
		"a shortened id": {
			[]app{metadata.as("shop", traffic.SanitizeName(longID))}, limitID("till"), user, "of this user",
		},
		"a shortened id with its own quota": {
			[]app{metadata.as("shop", traffic.SanitizeName(longID))}, limitID(longID), "", "",
		},
		"everybody":        {[]app{metadata.as("ANONYMOUS", "")}, nil, "", ""},
		"an escaped user":  {[]app{metadata.as(traffic.SanitizeName("a\n"), "spinner")}, nil, "", ""},
		"a refused user":   {[]app{metadata.as("User:a", "spinner")}, nil, "", ""},
		"an address":       {[]app{reconnect, neighbour}, nil, "--ip=10.0.0.7 connection_creation_rate=10", "till"},
		"a node's address": {[]app{reconnect, node}, nil, "", ""},
		"localhost":        {[]app{reconnect.at("127.0.0.1")}, nil, "", ""},
	} {
		loops := Find(run(c.apps), c.quotas)
		if len(loops) != 1 {
			t.Errorf("%s: got %+v", name, loops)
			continue
		}
		var got, cost string
		if fix := loops[0].Fix; fix != nil {
			got, cost = fix.FormatArguments(), fix.DescribeCost()
		}
		if got != c.want || !strings.Contains(cost, c.slows) {
			t.Errorf("%s: got %q and %q, want %q and %q", name, got, cost, c.want, c.slows)
		}
	}
}

func TestTheHeaviestLoopComesFirstInACrowd(t *testing.T) {
	apps := []app{spinning.as("shop", "light"), metadata}
	for i := range 2000 {
		apps = append(apps, send(kmsg.Produce, 1, 1).as("shop", fmt.Sprint("svc-", i)))
	}
	if loops := Find(run(apps), nil); len(loops) != 2 || loops[0].ID != "spinner" {
		t.Errorf("got %+v", loops)
	}
}
