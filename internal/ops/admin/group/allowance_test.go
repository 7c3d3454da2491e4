package group

import (
	"math"
	"testing"

	"weir/internal/node/quota"
	"weir/internal/ops/admin"
)

func TestAllowanceSparesOnlyQuotasThatMayBeShared(t *testing.T) {
	type entity = map[string]*string
	const all = math.MaxInt64
	shop, till := quota.Client{User: "shop"}, quota.Client{User: "shop", ID: "till"}
	for name, c := range map[string]struct {
		own    quota.Client
		entity entity
		rate   float64
		want   int64
	}{
		"its user":          {shop, entity{"user": new("shop")}, 10_000, 0},
		"every user":        {shop, entity{"user": nil}, 10_000, 0},
		"a large quota":     {shop, entity{"user": nil}, 3 << 20, 2 << 20},
		"a huge quota":      {shop, entity{"user": nil}, math.MaxFloat64, all},
		"another user":      {shop, entity{"user": new("bank")}, 10_000, all},
		"an unknown user":   {quota.Client{}, entity{"user": new("bank")}, 10_000, 0},
		"each id by itself": {shop, entity{"user": new("shop"), "client-id": nil}, 10_000, all},
		"a configured id":   {till, entity{"client-id": nil}, 10_000, 0},
		"that id by name":   {till, entity{"client-id": new("till")}, 10_000, 0},
		"another id":        {till, entity{"client-id": new("spinner")}, 10_000, all},
	} {
		quotas := []admin.Quota{
			{Entity: c.entity, Limits: map[string]float64{"consumer_byte_rate": c.rate}},
			{Entity: entity{"user": nil}, Limits: map[string]float64{"producer_byte_rate": 1}},
		}
		if got := chooseAllowance(quotas, c.own).bytes; got != c.want {
			t.Errorf("%s: got %d bytes, want %d", name, got, c.want)
		}
	}
}
