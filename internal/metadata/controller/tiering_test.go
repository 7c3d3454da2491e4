package controller

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/protocol/uuid"
)

func TestTieringPeriodChangesOnlyOnceTieringWasTurnedOff(t *testing.T) {
	e := newPolicyEnv(t)
	seen := map[uuid.UUID]bool{uuid.Zero: true}
	for _, x := range []struct {
		change string
		isNew  bool
	}{
		{"own remote.storage.enable=false", false},
		{"own remote.storage.enable=true", false},
		{"own remote.storage.enable=TRUE remote.log.delete.on.disable=true", false},
		{"own remote.storage.enable=false", true},
		{"own remote.storage.enable", false},
		{"own remote.storage.enable=true", true},
		{"own retention.ms=5", false},
		{"@ weir.protection.prefix.other=true", false},
		{"own remote.storage.enable", true},
	} {
		before := e.img.TieringPeriod(e.own)
		e.change(x.change, "")
		period := e.img.TieringPeriod(e.own)
		if x.isNew && seen[period] || !x.isNew && period != before {
			t.Errorf("after %q the period is %v, and was %v", x.change, period, before)
		}
		seen[period] = true
	}
	e.deleteTopic("own", "")
	if !e.img.TieringPeriod(e.own).IsZero() {
		t.Error("the period outlives its topic")
	}
}

func TestRequestThatChangesNothingKeepsTheTieringPeriod(t *testing.T) {
	e := newPolicyEnv(t)
	e.change("own remote.storage.enable=true", "")
	req := kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "own",
	}}}
	deletes := []kmsg.AlterConfigsRequestResourceConfig{{Name: "remote.log.delete.on.disable", Value: new("true")}}
	for _, x := range []struct {
		name                string
		configs             []kmsg.AlterConfigsRequestResourceConfig
		validateOnly, isNew bool
	}{{"refused", nil, false, false}, {"validated", deletes, true, false}, {"applied", deletes, false, true}} {
		req.Resources[0].Configs, req.ValidateOnly = x.configs, x.validateOnly
		e.commit(e.core.AlterConfigs(e.step(), &req))
		if period := e.img.TieringPeriod(e.own); period.IsZero() == x.isNew {
			t.Errorf("after a request that is %s, the period is %v", x.name, period)
		}
	}
}
