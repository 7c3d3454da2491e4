package brokers

import (
	"errors"
	"strings"
	"testing"

	"weir/internal/node/metadata/balance"
	"weir/internal/ops/admin/rebalance"
)

func TestPreviewExplainsTraffic(t *testing.T) {
	hot := balance.Partition{ID: balance.ID{Topic: "t"}, Leader: 1, Replicas: []int32{1}, Rate: 3_000_000}
	cluster := &balance.Cluster{Brokers: []balance.Broker{{ID: 1}, {ID: 2}}, Partitions: []balance.Partition{hot}}
	for text, p := range map[string]rebalance.Proposal{
		"t-0 (3 MB/s)":              {Plan: balance.Plan{WeighsTraffic: true, Hot: []balance.Partition{hot}}},
		"3 MB/s → ":                 {Plan: balance.Plan{WeighsTraffic: true}},
		"broker 2 does not respond": {NoSample: errors.New("broker 2 does not respond")},
		"too little traffic":        {},
	} {
		p.Cluster = cluster
		var b strings.Builder
		err := preview(p, rebalance.Options{}).Render(&b)
		html := b.String()
		if err != nil || !strings.Contains(html, text) || strings.Contains(html, ">Traffic<") != p.Plan.WeighsTraffic {
			t.Errorf("want %q in %s (%v)", text, html, err)
		}
	}
}
