package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/software"
	"weir/internal/node/measure/traffic"
	"weir/internal/node/metadata/image"
	"weir/internal/node/share/delivery"
)

// markNode tells the meter if a connection belongs to a node. Mirrors and backups name the software of a node, but do
// not have a node's client id.
func (c *Call) markNode(handler Handler) {
	if c.Conn.Meter() == nil || c.Conn.Kind() == traffic.Node {
		return
	}
	claimsNode := isBetweenNodes(c, handler) || c.Conn.HasNodeClientID() && c.Conn.Quirks().Has(software.IsNode)
	if claimsNode && c.permitsCluster(kmsg.ACLOperationClusterAction) {
		c.Conn.SetKind(traffic.Node)
	}
}

// markTool tells the meter if a connection belongs to one of Weir's tools. It precedes the request, because after a
// login the first one that the meter sees can be a fetch.
func (c *Call) markTool() {
	if c.Conn.Meter() != nil && c.Conn.Kind() != traffic.Node && c.Conn.Quirks().Has(software.ReportsOwnErrors) {
		c.Conn.SetKind(traffic.Tool)
	}
}

// readsPassively reports whether a client's fetches leave a topic unused. A node without the right to act as one is
// marked as a tool.
func (c *Call) readsPassively() bool {
	if c.Conn.Kind() != traffic.Tool {
		return c.Conn.Kind() == traffic.Node
	}
	return c.Conn.HasNodeClientID() || traffic.IsPassiveTool(c.ClientID())
}

func (c *Call) countWrite(t *image.Topic, bytes int) {
	transfer := traffic.Transfer{Name: t.Name, Bytes: int64(bytes)}
	c.Conn.Meter().CountTopic(traffic.Access{Topic: t.ID, Write: true}, transfer)
}

// countReads counts the records that a consumer gets. From time to time it also counts the topics for which the
// consumer only waits, since it depends on them too.
func (f *consumerFetch) countReads() {
	m := f.call.Conn.Meter()
	if m == nil {
		return
	}
	isPassive := f.call.readsPassively()
	count := func(p *fetchPart, bytes int64) {
		transfer := traffic.Transfer{Name: p.topic, Bytes: bytes, Passive: isPassive}
		m.CountTopic(traffic.Access{Topic: p.topicID}, transfer)
	}
	for _, p := range f.order {
		if size := p.row.Size(); size > 0 {
			count(p, size)
		}
	}
	if f.size == 0 && (f.maxWait() <= 0 || f.req.MinBytes <= 0) {
		m.Count(int16(kmsg.Fetch), traffic.Counts{NoWaitFetches: 1})
	}
	isFirst := m.CountFetch(f.size == 0)
	if !isFirst && !f.isFull { // a full fetch may name other topics than the last one
		return
	}
	for _, p := range f.session.parts {
		isCounted := p.row != nil && p.row.Size() > 0
		if p.replica != nil && !isCounted {
			count(p, 0)
		}
	}
}

// countReads counts the records that a member of a share group gets, and likewise those that it waits for.
func (x *shareExchange) countReads(s *delivery.Session) {
	m := x.c.Conn.Meter()
	if m == nil {
		return
	}
	img := x.h.Images.Image()
	isEmpty := true
	for _, row := range x.rows {
		t, exists := img.TopicByID(row.id.Topic)
		if row.fetched == nil || !exists {
			continue
		}
		transfer := traffic.Transfer{Name: t.Name}
		for _, region := range row.fetched.Regions {
			transfer.Bytes += region.N
		}
		if transfer.Bytes > 0 {
			isEmpty = false
			m.CountTopic(traffic.Access{Topic: t.ID}, transfer)
		}
	}
	isFirst := m.CountFetch(isEmpty)
	if !isFirst {
		return
	}
	for _, id := range s.ListPartitions() {
		if t, exists := img.TopicByID(id.Topic); exists {
			m.CountTopic(traffic.Access{Topic: t.ID}, traffic.Transfer{Name: t.Name})
		}
	}
}
