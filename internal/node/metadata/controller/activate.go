package controller

import (
	"cmp"

	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
)

// Activate makes this node the active controller: call it once per leadership, with everything in the log applied, and append its
// records first. On an empty log they are the bootstrap records; a metadata transaction that the last controller left open is
// aborted. Every broker that is not fenced gets a fresh session, because its heartbeats went elsewhere until now.
func (c *Core) Activate(s Step) Result {
	c.soft = newSoft(true)
	c.soft.activeSinceMs = s.NowMs
	for b := range s.Image.Brokers() {
		c.register(b.ID, b.Epoch, b.Fenced, s.NowMs)
	}
	// The broker of this very node: if it is not the one in this process, then that process is gone (it held the lock of our
	// directories), and its successor need not wait for a session to run out.
	if own := c.soft.brokers[c.o.NodeID]; own != nil && c.o.BrokerHere {
		own.contactMs = noContact
	}
	c.soft.nextNoOpMs = s.NowMs + c.o.NoOpIntervalMs
	c.recoverSoon()
	c.soft.nextBalanceMs = s.NowMs + c.o.RebalanceIntervalMs
	c.resumeReturns(s)

	var recs []records.Versioned
	if s.Image.InTransaction() {
		r := records.NewAbortTransactionRecord()
		r.Reason = ptr("Controller failover")
		recs = append(recs, records.Versioned{Record: &r})
	}
	if s.Image.Visible().Features().Metadata != 0 || len(c.o.Bootstrap) == 0 {
		// A controller of Apache Kafka, or of an earlier release, may have changed topics without their minimums.
		return Result{Records: append(recs, c.adjustAllMinimums(s.Image.Visible())...)}
	}
	recs = append(recs, c.bootstrap(s.Image.Visible())...)
	if c.o.BootstrapLost {
		return Result{Records: recs, Warnings: []string{"the metadata directory has no bootstrap records: the new cluster starts with the " +
			"newest feature levels and no SCRAM users; if it was formatted otherwise, stop all nodes and format empty directories again"}}
	}
	return Result{Records: recs, Notes: []string{"bootstrap records from " + c.o.BootstrapSource}}
}

// resumeReturns restarts the waits of brokers that the last controller did not give their leaderships back.
// Any of them may have just registered with a new address.
func (c *Core) resumeReturns(s Step) {
	reachableMs := s.NowMs + max(c.o.AddressWaitMs, c.o.NewHostWaitMs)
	for _, p := range s.Image.Imbalanced() {
		if ses := c.soft.brokers[p.Replicas[0]]; ses != nil {
			ses.reachableMs = reachableMs
			c.scheduleReturn(ses, s.NowMs)
		}
	}
}

// bootstrap wraps the bootstrap records in a metadata transaction where their own metadata.version has those.
func (c *Core) bootstrap(img *image.Image) []records.Versioned {
	d := image.NewDelta(img)
	recs := replay(d, nil, c.o.Bootstrap)
	after := d.Image()
	if _, isSet := after.Configs(image.ResourceBroker, "")[keyMinISR]; !isSet && after.Features().ELR() {
		minISR := cmp.Or(c.o.BootstrapMinISR, c.staticMinISR())
		recs = append(recs, image.ConfigRecord(image.Resource{Type: image.ResourceBroker}, keyMinISR, &minISR))
	}
	if !after.Features().Transactions() {
		return recs
	}
	begin, end := records.NewBeginTransactionRecord(), records.NewEndTransactionRecord()
	begin.Name = ptr("Bootstrap records")
	out := append([]records.Versioned{{Record: &begin}}, recs...)
	return append(out, records.Versioned{Record: &end})
}
