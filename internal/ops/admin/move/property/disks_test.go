package property

import (
	"testing"

	"weir/internal/node/metadata/balance"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/move"
	"weir/test/harness/modelcluster"
)

// Few seeds have a batch that starts while a move between disks is about to use up a disk.
func TestBatchLeavesSpaceForMoveBetweenDisks(t *testing.T) {
	arriving := balance.Move{ID: balance.ID{Topic: "arriving"}, From: []int32{1}, To: []int32{2}}
	leaving := balance.Move{ID: balance.ID{Topic: "local"}, From: []int32{2}, To: []int32{3}}
	for name, moves := range map[string][]balance.Move{
		"its replica stays":  {arriving},
		"its replica leaves": {arriving, leaving},
	} {
		t.Run(name, func(t *testing.T) {
			const roomy = 900 * megabyte
			o := modelcluster.Options{Disks: [][]int64{{roomy}, {50 * megabyte, roomy}, {roomy}}}
			modelcluster.Run(t, o, func(c *modelcluster.Cluster) {
				runBesideDiskMove(c, moves)
				c.Do(func(s *modelcluster.State) {
					dir := s.FindDir(balance.Replica{ID: arriving.ID, Broker: 2})
					if dir != "/d1" || len(s.Faults) > 0 {
						c.Errorf("the new replica is in %q; faults: %q", dir, s.Faults)
					}
				})
			})
		})
	}
}

func runBesideDiskMove(c *modelcluster.Cluster, moves []balance.Move) {
	check := func(err error) {
		if err != nil {
			c.Fatal(err)
		}
	}
	c.Do(func(s *modelcluster.State) {
		s.CreateTopic("arriving", modelcluster.Layout{Replicas: []int32{1}, Bytes: 30 * megabyte})
		s.CreateTopic("local", modelcluster.Layout{Replicas: []int32{2}, Bytes: 30 * megabyte})
	})
	conn, err := client.Connect(client.Options{Bootstrap: c.Bootstrap()})
	check(err)
	defer conn.Close()
	toDisk, err := move.Propose(c.Context(), conn, move.Request{Topic: "local", From: []int32{2}, Dir: "/d0"})
	check(err)
	check(toDisk.Start(c.Context(), conn))
	run := move.Run{Plan: move.Plan{Moves: moves, Rate: 5 * megabyte}}
	ended := make(chan error)
	go func() { ended <- run.Execute(c.Context(), conn) }()
	c.Pass(30)
	check(<-ended)
}
