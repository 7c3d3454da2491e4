package api

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
	"weir/internal/node/metadata/image"
	"weir/internal/node/network/prompt"
)

// Prompts puts the prompts of package prompt into responses.
type Prompts struct {
	NodeID  int32
	Configs Configs
}

func listBrokers(img *image.Image) prompt.Brokers {
	list := prompt.Brokers{Offset: img.Provenance.Offset}
	for b := range img.Brokers() {
		switch {
		case !b.Fenced:
			list.Live = append(list.Live, b.ID)
		case !b.InControlledShutdown:
			list.Dead = append(list.Dead, b.ID)
		}
	}
	return list
}

// findDead returns the dead brokers of which the client is to be told, each with this broker's address.
func (p Prompts) findDead(c *Call, img *image.Image) []wire.NodeEndpoint {
	if c.Conn.Prompts.IsCurrent(img.Provenance.Offset) {
		return nil
	}
	dead := c.Conn.Prompts.FindDead(listBrokers(img))
	if len(dead) == 0 {
		return nil
	}
	self, ok := img.Broker(p.NodeID)
	if !ok || self.Fenced || !p.Configs.Effective().Bool(prompt.Key) {
		c.Conn.Prompts.Known = listBrokers(img)
		return nil
	}
	var nodes []wire.NodeEndpoint
	if own, ok := self.Endpoint(c.Conn.Listener()); ok {
		for _, id := range dead {
			b, _ := img.Broker(id)
			nodes = append(nodes, wire.NodeEndpoint{NodeID: b.ID, Host: own.Host, Port: int32(own.Port), Rack: b.Rack})
		}
	}
	return nodes
}

// addPrompt changes the row of a partition that was appended to, if a prompt is due.
func (s *produceState) addPrompt(t *image.Topic, row *kmsg.ProduceResponseTopicPartition) {
	if s.conn.Prompts.Kind != prompt.MovedAddress || s.req.Version < 10 || s.req.Acks == 0 {
		return
	}
	dead := s.handler.Prompts.findDead(s.call, s.img)
	if len(dead) == 0 {
		return
	}
	p := s.img.Partition(image.PartitionID{Topic: t.ID, Partition: row.Partition})
	if p == nil || p.Leader < 0 {
		return
	}
	row.CurrentLeader.LeaderID, row.CurrentLeader.LeaderEpoch = p.Leader, p.LeaderEpoch
	for _, n := range dead {
		node := kmsg.ProduceResponseBroker{NodeID: n.NodeID, Host: n.Host, Port: n.Port, Rack: n.Rack}
		s.res.Brokers = append(s.res.Brokers, node)
	}
	s.conn.Prompts.Known = listBrokers(s.img)
}

// findPrompt returns the partition whose row can carry a prompt, and the dead brokers. The partition is nil unless a prompt is due.
func (f *consumerFetch) findPrompt(img *image.Image) (*fetchPart, []wire.NodeEndpoint) {
	// A consumer that is sent to a follower does not refresh its metadata, so it would keep a false address after that broker's return.
	readsFollowers := f.handler.NearRacks && f.req.Rack != ""
	if f.call.Conn.Prompts.Kind == prompt.MovedAddress && (f.req.Version < 16 || readsFollowers) {
		return nil, nil
	}
	dead := f.handler.Prompts.findDead(f.call, img)
	if len(dead) == 0 {
		return nil, nil
	}
	// The session has idle partitions too. Their order must not be random, for the simulation.
	for _, part := range slices.SortedFunc(maps.Values(f.session.parts), compareParts) {
		p, row := partitionOf(img, part), part.row
		if p == nil || p.Leader < 0 || part.replica == nil {
			continue
		}
		if row != nil && row.ErrorCode == 0 || row == nil && f.call.Conn.Prompts.Kind == prompt.FetchError {
			return part, dead
		}
	}
	return nil, nil
}

// addPrompt changes the row of one partition when all is read, if a prompt is due. The broker may have died during the wait.
func (f *consumerFetch) addPrompt() {
	img := f.handler.Images.Image()
	part, dead := f.findPrompt(img)
	if part == nil {
		return
	}
	f.prompted = img
	row := part.row
	if f.call.Conn.Prompts.Kind == prompt.MovedAddress {
		p := partitionOf(img, part)
		row.CurrentLeader = wire.LeaderAndEpoch{LeaderID: p.Leader, LeaderEpoch: p.LeaderEpoch}
		f.promptNodes = dead
		part.sentHW = -1 // so that a session includes the row
		return
	}
	if row != nil {
		f.dropRecords(row)
	}
	row = f.resetRow(part)
	row.ErrorCode, row.HighWatermark = kerr.NotLeaderForPartition.Code, -1
	f.session.enqueue(part)
}

// trackFailover returns what this broker knows about recent deaths, as of img or later.
func (h *Fetch) trackFailover(img *image.Image) *prompt.Failover {
	last := h.failover.Load()
	if last != nil && last.Known.Offset >= img.Provenance.Offset {
		return last
	}
	next := last.Advance(listBrokers(img), h.Clock.Now())
	h.failover.CompareAndSwap(last, next)
	return next
}

// shortenAfterFailover returns how long a consumer's fetch may wait.
func (f *consumerFetch) shortenAfterFailover(wait time.Duration) time.Duration {
	h := f.handler
	failover := h.trackFailover(f.img)
	if failover.IsRecent(h.Clock.Now()) && h.Prompts.Configs.Effective().Bool(prompt.Key) {
		return min(wait, prompt.ShortWait)
	}
	return wait
}

func compareParts(a, b *fetchPart) int {
	return cmp.Or(cmp.Compare(a.topic, b.topic), cmp.Compare(a.key.partition, b.key.partition))
}
