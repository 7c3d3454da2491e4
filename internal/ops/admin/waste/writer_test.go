package waste

import (
	"strings"
	"testing"

	"weir/internal/node/measure/traffic"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/load"
)

func TestQuotaForAFlood(t *testing.T) {
	const kb = 1000
	write := func(c traffic.Client, topic string, perSecond int64) *traffic.Row {
		return &traffic.Row{
			Source: traffic.Source{Client: c}, Now: traffic.Counts{Written: perSecond},
			Topics: []traffic.TopicBytes{{Topic: topic, Written: perSecond}},
		}
	}
	limit := func(perSecond float64) []admin.Quota {
		return []admin.Quota{{Entity: map[string]*string{"user": nil}, Limits: map[string]float64{WriteKey: perSecond}}}
	}
	shipper, billing := traffic.Client{User: "shop", ID: "shipper"}, traffic.Client{User: "shop", ID: "billing"}
	nameless := traffic.Client{User: "shop"}
	for name, x := range map[string]struct {
		client traffic.Client
		beside *traffic.Row
		quotas []admin.Quota
		want   float64
		cost   string
	}{
		"alone":              {shipper, write(billing, "invoices", 40*kb), nil, 100 * kb, "no other client shares it"},
		"with another topic": {shipper, write(shipper, "audit", 40*kb), nil, 150 * kb, "including those to audit"},
		"without an id":      {nameless, write(billing, "invoices", 40*kb), nil, 150 * kb, "also billing"},
		"below a high quota": {shipper, write(billing, "invoices", 0), limit(5000 * kb), 100 * kb, "all writes"},
		"above a low quota":  {shipper, write(billing, "invoices", 0), limit(50 * kb), 0, ""},
		"mostly useful":      {shipper, write(shipper, "audit", 2000*kb), nil, 0, ""},
		"anonymous, no id":   {traffic.Client{User: Anonymous}, write(billing, "invoices", 0), nil, 0, ""},
	} {
		rows := []*traffic.Row{write(x.client, "debug", 1000*kb), x.beside}
		l := load.Load{Reports: map[int32]traffic.Report{1: {NowMs: 1000, Rows: rows}}}
		fix := Flood{Client: x.client, Topics: []string{"debug"}, PerBroker: 1000 * kb}.ChooseFix(l, x.quotas)
		if (fix == nil) != (x.want == 0) ||
			fix != nil && (fix.Value != x.want || !strings.Contains(fix.DescribeCost(), x.cost)) {
			t.Errorf("%s: %+v", name, fix)
		}
	}
}
