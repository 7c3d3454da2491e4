package doctor

import (
	"context"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/admin/load"
	"weir/internal/admin/waste"
	"weir/internal/traffic"
)

func TestOnlyAFailedReportMakesTheExaminationIncomplete(t *testing.T) {
	var c Cluster
	c.noteUnmeasured(load.Load{Unmeasured: []load.Unmeasured{
		{Broker: 1, Cause: load.ErrNoReport}, {Broker: 2, Cause: kerr.ClusterAuthorizationFailed},
		{Broker: 3, Cause: context.DeadlineExceeded},
	}})
	if len(c.Unread) != 1 || !strings.Contains(c.Unread[0], "broker 3") || findLoopingClients(&c) != nil {
		t.Errorf("unread: %q", c.Unread)
	}
	spinner := traffic.Client{User: "shop", ID: "spinner"}
	c.Waste.Loops = []waste.Loop{{Client: spinner, Busy: 0.7}, {Client: spinner, Busy: 0.02}}
	found := findLoopingClients(&c)
	if found[0].Severity != Risk || found[1].Severity != Advice || found[0].Unhealthy() {
		t.Errorf("severities: %+v", found)
	}
	if !strings.Contains(found[0].Why, "are not measured") || len(found[0].Cures) != 1 {
		t.Errorf("without a quota: %+v", found[0])
	}
}
