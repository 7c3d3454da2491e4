package peers

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/logend"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/network/peer"
)

// A dedicated controller needs the brokers' log ends only after a power cut, so a wrong login could go unnoticed until then.
// When weir doctor asks, the controller tries that request.

const trialTimeout = 3 * time.Second

// FindObstacles asks every unfenced broker for log ends, as unclean recovery would, and returns the failures.
func (d *Dialer) FindObstacles(ctx context.Context) []logend.Obstacle {
	ctx, cancel := clock.WithTimeout(ctx, d.o.Clock, trialTimeout)
	defer cancel()
	img := d.o.Image()
	return gather(d.o.Clock, slices.Collect(img.Brokers()), func(b *image.Broker) []logend.Obstacle {
		if b.Fenced {
			return nil
		}
		if err := d.tryLogEnds(ctx, img, b); err != nil {
			return []logend.Obstacle{{Controller: d.o.Node.NodeID, Broker: b.ID, Cause: err.Error()}}
		}
		return nil
	})
}

func (d *Dialer) tryLogEnds(ctx context.Context, img *image.Image, b *image.Broker) error {
	if err := d.checkLogin(b); err != nil {
		return err
	}
	var sample []logend.Partition // rights are granted by topic
	seen := map[uuid.UUID]bool{}
	for id, p := range img.PartitionsOn(b.ID) {
		if t, ok := img.TopicByID(id.Topic); ok && !seen[t.ID] && len(p.Replicas) > 1 {
			seen[t.ID] = true
			sample = append(sample, logend.Partition{Topic: t.Name, TopicID: t.ID, ID: id.Partition, LeaderEpoch: p.LeaderEpoch})
		}
	}
	c := d.connectForRecovery(b)
	defer c.Close()
	if len(sample) == 0 {
		return c.Connect(ctx)
	}
	q := logend.NewQuery(sample)
	res, err := c.Do(ctx, q.Next())
	q.Handle(res, err)
	if slices.ContainsFunc(q.Reports(), func(r logend.Report) bool { return errors.Is(r.Err, kerr.TopicAuthorizationFailed) }) {
		return errors.New("the controller's principal lacks DESCRIBE on some topics")
	}
	return err
}

// CollectObstacles returns what FindObstacles finds on the dedicated controllers, which clients often cannot reach. It leaves
// out those that do not respond, since the quorum's state shows them.
func (d *Dialer) CollectObstacles(ctx context.Context, voters []int32, addresses func(int32) []string) []logend.Obstacle {
	ctx, cancel := clock.WithTimeout(ctx, d.o.Clock, trialTimeout+time.Second)
	defer cancel()
	return gather(d.o.Clock, voters, func(id int32) (found []logend.Obstacle) {
		if _, combined := d.o.Image().Broker(id); combined { // replication uses the same login
			return nil
		}
		c := d.newClient(peer.Options{
			Node: id, ClientID: fmt.Sprintf("broker-%d-recovery", d.o.Node.NodeID),
			Addresses: func() []string { return addresses(id) },
			Security:  d.controllers.Security, Failures: d.controllers.Failures,
		})
		defer c.Close()
		res, err := c.Do(ctx, logend.NewObstaclesRequest(id))
		if err == nil {
			found, err = logend.ReadObstacles(res.(*kmsg.DescribeConfigsResponse))
		}
		if err != nil {
			d.o.Logger.Info("cannot ask a controller whether it reaches the brokers", "controller", id, "err", err)
		}
		return found
	})
}

// gather asks all nodes at once, so that a silent one does not use up the others' time.
func gather[Node, Result any](c clock.Clock, nodes []Node, ask func(Node) []Result) []Result {
	found := make([][]Result, len(nodes))
	clock.All(c, len(nodes), len(nodes), func(i int) { found[i] = ask(nodes[i]) })
	return slices.Concat(found...)
}
