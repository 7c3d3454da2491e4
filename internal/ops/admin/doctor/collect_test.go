package doctor

import (
	"context"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/weirtest"
)

func TestCollectReadsTheRacksOfBrokers(t *testing.T) {
	c, err := client.Connect(client.Options{Bootstrap: weirtest.Start(t, weirtest.Setting(rackKey, "east")).Bootstrap()})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	cluster, err := Collect(t.Context(), c, Options{Quick: true})
	if err != nil {
		t.Fatal(err)
	}
	if len(cluster.Brokers) != 1 || cluster.Brokers[0].Rack != "east" {
		t.Errorf("the brokers are %+v", cluster.Brokers)
	}
}

// collectWithFault examines three nodes through node 3. Before the last step, it calls fault and waits until node 3 shows the result.
func collectWithFault(t *testing.T, fault func(*weirtest.Cluster), shown func(Quorum) bool) []Finding {
	t.Helper()
	nodes := weirtest.Start(t, weirtest.Nodes(3))
	c, err := client.Connect(client.Options{Bootstrap: nodes.Node(3).Addr()})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	cluster, err := Collect(t.Context(), c, Options{Quick: true, Status: func(line string) {
		if !strings.Contains(line, "controllers again") {
			return
		}
		fault(nodes)
		for end := time.Now().Add(time.Minute); ; {
			r := &reader{c, &Cluster{}}
			err := r.setQuorum(describeQuorumAt(t.Context(), c, nodes.Node(3).Addr()))
			q := r.Quorum
			if err == nil && shown(q) {
				return
			}
			if time.Now().After(end) {
				t.Fatalf("the quorum is %+v, error %v", q, err)
			}
		}
	}})
	if err != nil {
		t.Fatal(err)
	}
	return Check(cluster)
}

const noLeaderTitle = "the controllers have no leader"

func TestCollectNoticesAQuorumThatIsLostMeanwhile(t *testing.T) {
	t.Parallel()
	found := collectWithFault(t, func(nodes *weirtest.Cluster) {
		nodes.Node(1).Kill()
		nodes.Node(2).Kill()
	}, func(q Quorum) bool { return q.Lost })
	if len(found) == 0 || found[0].Title != noLeaderTitle {
		t.Errorf("%+v", found)
	}
}

func TestHarmlessFixesOfALostQuorumComeFirst(t *testing.T) {
	cures := Check(&Cluster{Quorum: Quorum{Lost: true}})[0].Cures
	risky := slices.IndexFunc(cures, func(c Cure) bool { return c.LosesData })
	if risky != 2 || !strings.HasPrefix(cures[0].What, "start ") || !strings.Contains(cures[1].What, "A voter waits") {
		t.Errorf("%+v", cures)
	}
}

func TestOneSilentBrokerIsNoLostQuorum(t *testing.T) {
	t.Parallel()
	found := collectWithFault(t, func(nodes *weirtest.Cluster) {
		address := nodes.Node(1).Addr()
		nodes.Node(1).Kill()
		silent, err := net.Listen("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = silent.Close() })
	}, func(q Quorum) bool { return q.Leader > 1 })
	if slices.ContainsFunc(found, func(f Finding) bool { return f.Title == noLeaderTitle }) {
		t.Errorf("%+v", found)
	}
}

func TestSurveyTakesTheResponseOfABrokerThatKnowsTheLeader(t *testing.T) {
	t.Parallel()
	node := weirtest.Start(t).Bootstrap()
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	c, err := client.Connect(client.Options{Bootstrap: node})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	r := &reader{c, &Cluster{}}
	r.Brokers = []Broker{{ID: 0, State: admin.Up, Address: silent.Addr().String()}, {ID: 1, State: admin.Up, Address: node}}
	if err := r.surveyQuorum(t.Context()); err != nil || r.Quorum.Leader != 1 || r.EnsureBroker(1).Seen.IsZero() {
		t.Errorf("quorum %+v, brokers %+v, error %v", r.Quorum, r.Brokers, err)
	}
}

func TestBrokerWithoutAReportLeavesTheOtherConnections(t *testing.T) {
	t.Parallel()
	c, err := client.Connect(client.Options{Bootstrap: weirtest.Start(t, weirtest.Nodes(2)).Bootstrap()})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	r := &reader{c, &Cluster{}}
	if err := r.metadata(t.Context()); err != nil {
		t.Fatal(err)
	}
	r.Brokers = append(r.Brokers, Broker{ID: 7, State: admin.Up})
	ctx, cancel := context.WithTimeout(t.Context(), readTimeout)
	defer cancel()
	err = r.readConnections(ctx)
	risks := strings.Join(r.RisksWithout(1), "\n")
	if err != nil || len(r.Connections) == 0 || !strings.Contains(risks, "the new connections of broker 7") {
		t.Errorf("connections %v, risks %q, error %v", r.Connections, risks, err)
	}
}
