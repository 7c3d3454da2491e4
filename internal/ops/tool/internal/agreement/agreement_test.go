package agreement

import (
	"context"
	"errors"
	"fmt"
	"html"
	"regexp"
	"strings"
	"testing"

	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/image"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/doctor"
	"weir/internal/ops/admin/move"
	"weir/internal/ops/admin/rebalance"
	"weir/internal/ops/cli"
	"weir/internal/ops/console/brokers"
	"weir/internal/ops/console/pagetest"
	"weir/internal/ops/console/topics"
	"weir/internal/ops/console/web"
	"weir/internal/ops/tool/internal/short"
	movetool "weir/internal/ops/tool/move"
	rebalancetool "weir/internal/ops/tool/rebalance"
	"weir/internal/ops/tool/topic"
	"weir/test/harness/modelcluster"
)

const (
	partitions   = 4
	replicaBytes = 100_000_000
	roomy        = 100 * replicaBytes
	askedRate    = modelcluster.BalancingRate
	leftoverRate = 100_000
)

// verdict is about giving broker 2 replicas of topic t, whose partitions each have one, on broker 1.
type verdict struct {
	stopsWrites bool
	chosenDir   string // "" if the broker may choose
	otherRate   string // that applies in place of the one that is asked for
}

type situation struct {
	name      string
	firstDisk int64 // of broker 2, which picks it unless it is told otherwise
	prepare   func(*modelcluster.State)
	want      verdict
}

func listSituations() []situation {
	t := image.Resource{Type: image.ResourceTopic, Name: "t"}
	requireTwo := func(s *modelcluster.State) { s.SetConfig(t, "min.insync.replicas", "2") }
	leaveRate := func(s *modelcluster.State) {
		for _, side := range []balance.Side{balance.LeaderSide, balance.FollowerSide} {
			s.SetConfig(image.Resource{Type: image.ResourceBroker}, side.RateKey(), fmt.Sprint(leftoverRate))
			s.SetConfig(t, side.ReplicasKey(), "0:1,1:1,2:1,3:1,0:2,1:2,2:2,3:2")
		}
	}
	nothing := func(*modelcluster.State) {}
	return []situation{
		{"harmless", roomy / 2, nothing, verdict{}},
		{"one replica of two required", roomy / 2, requireTwo, verdict{}},
		{"a full and an empty disk", replicaBytes / 2, nothing, verdict{chosenDir: "/d1"}},
		{"a leftover rate", roomy / 2, leaveRate, verdict{otherRate: cli.Size(leftoverRate)}},
	}
}

func TestAllOriginsGiveTheSameVerdict(t *testing.T) {
	origins := map[string]func(*modelcluster.Cluster) verdict{
		"weir move":               judgeByCommand(startMove(move.Request{Topic: "t", To: []int32{2}, Rate: askedRate})),
		"weir rebalance":          judgeByCommand(startRun()),
		"weir decommission":       judgeByCommand(startRun(1)),
		"weir topic set-replicas": judgeByCommand(setReplicas),
		"console move":            judgeByPreview(web.MovePath, "name", "t", "to", "2"),
		"console rebalance":       judgeByPreview("/brokers/rebalance"),
		"console decommission":    judgeByPreview("/brokers/decommission", "broker", "1"),
		"console replication":     judgeByPreview("/topics/replication", "name", "t", "replicas", "2"),
		"doctor":                  judgeByDoctor,
		"automatic balancing":     judgeByBalancer,
	}
	for _, in := range listSituations() {
		for origin, judge := range origins {
			t.Run(in.name+"/"+origin, func(t *testing.T) {
				o := modelcluster.Options{Disks: [][]int64{{roomy}, {in.firstDisk, roomy}}}
				modelcluster.Run(t, o, func(c *modelcluster.Cluster) {
					c.Do(createTopic)
					c.Do(in.prepare)
					if got := judge(c); got != in.want {
						c.Errorf("got %+v, want %+v", got, in.want)
					}
				})
			})
		}
	}
}

func createTopic(s *modelcluster.State) {
	layouts := make([]modelcluster.Layout, partitions)
	for i := range layouts {
		layouts[i] = modelcluster.Layout{Replicas: []int32{1}, Bytes: replicaBytes}
	}
	s.CreateTopic("t", layouts...)
}

// readVerdict finds a verdict in the words of a review.
func readVerdict(text string) verdict {
	find := func(pattern string) string {
		if match := regexp.MustCompile(pattern).FindStringSubmatch(text); match != nil {
			return match[1]
		}
		return ""
	}
	return verdict{
		stopsWrites: find(`(writes with acks=all to t-\d)`) != "",
		chosenDir:   find(`(/d\d) gets t-\d`),
		otherRate:   find(`A throttle of (.*?)/s is set already`),
	}
}

// observe waits until a move runs, and returns what that does to the cluster. It reports false if none starts.
func observe(c *modelcluster.Cluster) (v verdict, isMoving bool) {
	for range 3 * modelcluster.SettleSeconds {
		c.Pass(1)
		c.Do(func(s *modelcluster.State) {
			for _, p := range s.Partitions() {
				if len(p.Adding) > 0 {
					v, isMoving = observeMove(s, p), true
				}
			}
		})
		if isMoving {
			break
		}
	}
	return v, isMoving
}

func observeMove(s *modelcluster.State, p balance.Partition) verdict {
	v, replica := verdict{stopsWrites: !s.TakesWrites(p)}, balance.Replica{ID: p.ID, Broker: 2}
	if dir := s.FindDir(replica); dir != "/d0" {
		v.chosenDir = dir
	}
	if rate := s.FindRate(replica); rate != askedRate && rate != modelcluster.FullSpeed {
		v.otherRate = cli.Size(rate)
	}
	return v
}

type command func(ctx context.Context, s *short.Session, bootstrap string) error

func startMove(r move.Request) command {
	return func(ctx context.Context, s *short.Session, _ string) error { return movetool.Start(ctx, s, r, false) }
}

func setReplicas(ctx context.Context, s *short.Session, _ string) error {
	return topic.SetReplicas(ctx, s, "t", 2)
}

func startRun(leaving ...int32) command {
	return func(ctx context.Context, s *short.Session, bootstrap string) error {
		o := rebalance.Options{
			Options: client.Options{Bootstrap: bootstrap},
			Leaving: leaving, Rate: askedRate, Tolerance: balance.DefaultTolerance,
		}
		return rebalancetool.Run(ctx, s.Env, rebalancetool.Options{Options: o, Execute: true, Yes: true})
	}
}

func connect(c *modelcluster.Cluster) *client.Client {
	conn, err := client.Connect(client.Options{Bootstrap: c.Bootstrap()})
	if err != nil {
		c.Fatal(err)
	}
	c.Cleanup(conn.Close)
	return conn
}

// judgeByCommand returns what a command says, and checks that this is what happens.
func judgeByCommand(run command) func(*modelcluster.Cluster) verdict {
	return func(c *modelcluster.Cluster) verdict {
		var printed strings.Builder
		s := &short.Session{Env: &cli.Env{Stdout: &printed, Stderr: &printed}, Client: connect(c), Yes: true}
		ctx, interrupt := context.WithCancel(c.Context())
		ended := make(chan error)
		go func() { ended <- run(ctx, s, c.Bootstrap()) }()
		happened, isMoving := observe(c)
		interrupt()
		if err := <-ended; !isMoving || err != nil && !errors.Is(err, context.Canceled) {
			c.Fatalf("a move runs: %t; error: %v\n%s", isMoving, err, &printed)
		}
		said := readVerdict(printed.String())
		if said != happened {
			c.Errorf("%+v has happened, but the command says:\n%s", happened, &printed)
		}
		return said
	}
}

func judgeByPreview(path string, form ...string) func(*modelcluster.Cluster) verdict {
	return func(c *modelcluster.Cluster) verdict {
		console := pagetest.New(c.T, c.Bootstrap(), func(r *web.Router) {
			brokers.Register(r)
			topics.Register(r)
		})
		page := console.Post(path, form...)
		console.Expect(page, "To copy")
		return readVerdict(html.UnescapeString(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(page, "")))
	}
}

// judgeByDoctor follows the advice to give the topic a second replica. The doctor warns of failing writes, and
// leaves the disks and the rate to the command that it suggests.
func judgeByDoctor(c *modelcluster.Cluster) verdict {
	findings, err := doctor.Examine(c.Context(), connect(c), doctor.Options{Quick: true, SkipSlowBrokers: true})
	if err != nil {
		c.Fatal(err)
	}
	for _, f := range findings {
		for _, cure := range f.Cures {
			if strings.HasPrefix(cure.Command, "weir move topic t --replicas 2") {
				r := move.Request{Topic: "t", Replicas: 2, Rate: askedRate}
				return judgeByCommand(startMove(r))(c)
			}
		}
	}
	c.Fatalf("no finding suggests a second replica: %+v", findings)
	return verdict{}
}

// judgeByBalancer sees the verdict in what happens.
func judgeByBalancer(c *modelcluster.Cluster) verdict {
	c.Do((*modelcluster.State).EnableBalancing)
	v, isMoving := observe(c)
	if !isMoving {
		c.Error("automatic balancing has moved nothing")
	}
	return v
}
