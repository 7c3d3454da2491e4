package doctor

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/node/measure/traffic"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/load"
	"weir/internal/ops/admin/waste"
	"weir/test/harness/fakecluster"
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

// examineLoop returns the finding about a loop on broker 1, and the parts that were not read.
func examineLoop(c *fakecluster.Cluster) (Finding, []string) {
	c.Helper()
	c.ReportLoop()
	r := &reader{c.Client, &Cluster{}}
	r.Brokers = slices.Grow(r.Brokers, 2)[:2]
	for i := range r.Brokers {
		r.Brokers[i].ID, r.Brokers[i].State = int32(i+1), admin.Up
	}
	r.read(c.Ctx, "the load of clients", r.readWaste)
	found := findLoopingClients(r.Cluster)
	if len(found) != 1 {
		c.Fatalf("found %+v; unread: %q", found, r.Unread)
	}
	return found[0], r.Unread
}

func TestLoopIsNamedWithoutTheQuotas(t *testing.T) {
	fakecluster.Run(t, func(c *fakecluster.Cluster) {
		if f, unread := examineLoop(c); strings.Contains(f.Why, waste.UnreadQuotas) || len(unread) > 0 {
			c.Errorf("with the quotas: %q; unread: %q", f.Why, unread)
		}
		c.Do((*fakecluster.State).FailQuotas)
		if f, unread := examineLoop(c); !strings.Contains(f.Why, waste.UnreadQuotas) || len(unread) != 1 {
			c.Errorf("without the quotas: %q; unread: %q", f.Why, unread)
		}
	})
}

func TestLoopIsNamedWhileAnotherBrokerStalls(t *testing.T) {
	fakecluster.Run(t, func(c *fakecluster.Cluster) {
		cluster, err := c.Client.Cluster(c.Ctx, "describeCluster", false)
		c.Expect(err, "")
		stalled := fmt.Sprint("127.0.0.1:", cluster.Brokers[1].Port)
		dial := func(ctx context.Context, network, address string) (net.Conn, error) {
			if address == stalled {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			return new(net.Dialer).DialContext(c.Ctx, network, address)
		}
		options := client.Options{Bootstrap: c.Address(), Properties: []string{"default.api.timeout.ms=600000"}}
		patient, err := client.Connect(options, kgo.Dialer(dial))
		c.Expect(err, "")
		defer patient.Close()
		c.Client = patient
		began := time.Now()
		f, _ := examineLoop(c)
		if took := time.Since(began); !strings.Contains(f.Why, "broker 2 is not measured") || took > 15*time.Second {
			c.Errorf("after %s: %q", took, f.Why)
		}
	})
}
