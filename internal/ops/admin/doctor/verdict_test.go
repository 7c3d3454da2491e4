package doctor

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin"
)

func TestOneCauseMakesOneFinding(t *testing.T) {
	for title, harm := range map[string]func(*Cluster){
		"broker 3 is down": func(c *Cluster) {
			kill(c, 3, true)
			c.readOnce(100)
			c.Quorum.Voters[2].Seen, c.Brokers[2].Unreachable = time.Time{}, true
			c.addInternal(offsetsTopic, 3).Partitions[0].Leader = -1
			c.skip("some groups", kerr.CoordinatorNotAvailable, 3)
		},
		"the disk below /data of broker 3 is hung or very slow": func(c *Cluster) {
			kill(c, 3, false)
			c.Quorum.Voters[2].Seen, c.Brokers[2].Responds, c.Brokers[2].Dirs[0].Stalled = time.Time{}, true, true
		},
		"broker 3 has lost the log directory /data": func(c *Cluster) {
			kill(c, 3, true)
			c.Brokers[2].State, c.Brokers[2].Dirs[0].Error, c.Topics[0].Partitions[2].Offline = admin.Up, "EIO", []int32{3}
		},
		"brokers 1 and 2 do not replicate from each other": func(c *Cluster) {
			p := c.Topics[0].Partitions
			p[0].InSync, p[1].InSync = []int32{1, 3}, []int32{2, 3}
		},
		"the disk below /data of broker 3 is 100 % full": func(c *Cluster) {
			c.Brokers[2].Dirs[0].Free, c.Topics[0].Partitions[0].InSync = 0, []int32{1, 2}
		},
		"broker 4 has no replicas and is down": func(c *Cluster) { c.Brokers = append(c.Brokers, Broker{ID: 4}) },
	} {
		c := healthy()
		harm(c)
		found := slices.DeleteFunc(Check(c), func(f Finding) bool { return strings.HasPrefix(f.Title, "one replica only") })
		if len(found) != 1 || found[0].Title != title || !found[0].Unhealthy() {
			t.Errorf("want only %q, got %+v", title, found)
		}
	}
}

func TestFixesThatLoseDataComeLastAndSaySo(t *testing.T) {
	got := orderFixes([]Cure{{What: "delete", Cost: "all", LosesData: true}, {What: "or move"}, {What: "or wait"}})
	if want := []Cure{{What: "move"}, {What: "or wait"}, {What: "delete", Cost: "loses data: all", LosesData: true}}; !slices.Equal(got, want) {
		t.Errorf("got %+v", got)
	}
}

func TestHealthAgreesWithTheStateOfBrokersAndReplicas(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for range 500 {
		c := healthy()
		c.Brokers = append(c.Brokers, Broker{ID: 4, State: admin.Up})
		c.Topics[0].MinInSync = 1 + rng.IntN(3)
		p := &c.Topics[0].Partitions[0]
		for range rng.IntN(3) {
			[]func(){
				func() { c.Brokers[rng.IntN(4)].State = admin.BrokerState(rng.IntN(3)) },
				func() { p.InSync = p.Replicas[:1+rng.IntN(2)] },
				func() { p.Offline = []int32{1 + rng.Int32N(3)} },
				func() { p.Leader = -1 },
			}[rng.IntN(4)]()
		}
		faulty := len(c.Living()) < 4 || c.ObservedHealth(c.Topics[0], *p) != admin.Healthy
		if found := Check(c); slices.ContainsFunc(found, Finding.Unhealthy) != faulty {
			t.Fatalf("live brokers %v and %#v give %+v", c.Living(), *p, found)
		}
	}
}

func TestNearlyFullDiskDoesNotHoldUpARollingRestart(t *testing.T) {
	c := healthy()
	c.Brokers[0].Dirs[0].Total, c.Brokers[0].Dirs[0].Free = 1000<<30, 40<<30
	if found := Check(c); len(found) != 1 || found[0].Severity != Broken || found[0].Unhealthy() {
		t.Errorf("%+v", found)
	}
}

func TestHiddenLeaderGetsNoElection(t *testing.T) {
	c := healthy()
	kill(c, 3, false)
	p := &c.Topics[0].Partitions[1]
	c.Brokers[0].Address, c.Brokers[1].State, p.Leader = "here:9092", admin.Down, -1
	described := kmsg.MetadataResponseTopic{Partitions: []kmsg.MetadataResponseTopicPartition{
		{ErrorCode: kerr.ListenerNotFound.Code, Leader: -1, ISR: p.InSync},
	}}
	(&reader{nil, c}).noteUnlisted(admin.NewTopic("t", described).Partitions[0])
	text := fmt.Sprint(Check(c), c.LeaderChoices(*p, []Replica{{Broker: 1, Alive: true}, {Broker: 2}}))
	if !strings.Contains(text, "broker 2 lacks the listener") || strings.Contains(text, "unclean") || strings.Contains(text, "start broker 2") {
		t.Error(text)
	}
}
