package doctor

import (
	"fmt"
	"slices"
	"time"

	"weir/internal/common/base/escape"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/txn"
	"weir/internal/ops/cli"
)

// longTransaction is the age from which a transaction is reported. Flink keeps one open between two checkpoints.
const longTransaction = 5 * time.Minute

func hangingTransactions(c *Cluster) []Finding {
	var out []Finding
	for _, h := range c.Hanging {
		out = append(out, Finding{
			Severity: Broken, Title: fmt.Sprintf("%s has a hanging transaction", h.Partition),
			Why: fmt.Sprintf("producer %d opened it at offset %d%s, and no coordinator will end it: consumers with isolation.level=read_committed get nothing after it, and compaction stops there",
				h.ProducerID, h.Start, since(h.Since)),
			Cures: []Cure{{
				What: "abort the transaction", LosesData: true, Cost: "its uncommitted records are never shown to read_committed consumers",
				Command: fmt.Sprintf("weir transactions %s abort --topic %s --partition %d --start-offset %d", c.ConnectFlags, h.Topic, h.ID, h.Start),
			}},
		})
	}
	return out
}

func since(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return " at " + t.Format(time.DateTime)
}

// openTransactions reports the groups that wait for a transaction, and the other transactions that have been open for long.
func openTransactions(c *Cluster) (out []Finding) {
	byProducer, named := map[int64]txn.Open{}, map[int64]bool{}
	for _, o := range c.Open {
		byProducer[o.ProducerID] = o
	}
	for _, g := range c.Groups {
		held := slices.DeleteFunc(c.stalls(g), func(s stall) bool {
			if !c.waitsForTransaction(g, s.Partition) {
				return true
			}
			producer := c.Logs[s.Partition].Open
			o, listed := byProducer[producer.ProducerID]
			long := listed && c.isLong(o)
			return !long && !c.isIdle(producer)
		})
		if len(held) == 0 {
			continue
		}
		s, producer := held[0], c.Logs[held[0].Partition].Open
		f := Finding{
			Severity: Risk,
			Title:    fmt.Sprintf("%s waits for an open transaction on %s", g, cli.Count(len(held), "partition")),
			Why: fmt.Sprintf("with read_committed it cannot pass offset %d of %s, the last stable offset, although the log ends at %d; ",
				producer.CurrentTxnStartOffset, s.Partition, s.At.End),
		}
		if o, ok := byProducer[producer.ProducerID]; ok {
			named[o.ProducerID] = true
			if !c.isLong(o) || !c.isIdle(producer) { // its producer may well be alive
				f.Severity = Advice
			}
			f.Why += fmt.Sprintf("the transaction of %s %s", escape.Name(o.ID), c.describeOpen(o))
			f.Cures = c.endTransaction(o)
		} else {
			f.Why += fmt.Sprintf("producer %d last wrote%s, and no coordinator has listed its transaction", producer.ProducerID, since(stamp(producer.LastTimestamp)))
			f.Cures = []Cure{{What: "unless it has just ended or ACLs hide it, it hangs: the doctor prints the command that aborts it once it is 15 minutes old"}}
		}
		out = append(out, f)
	}
	for _, o := range c.Open {
		if named[o.ProducerID] || !c.isLong(o) {
			continue
		}
		f := Finding{
			Severity: Advice, Title: fmt.Sprintf("the transaction of %s has been open for long", escape.Name(o.ID)),
			Why:   fmt.Sprintf("it %s; it holds up read_committed consumers and compaction on %s", c.describeOpen(o), some(o.Partitions)),
			Cures: c.endTransaction(o),
		}
		if slices.ContainsFunc(o.Partitions, func(p client.Partition) bool { return p.Topic == offsetsTopic }) {
			f.Why += "; members that start cannot fetch the offsets that it is to commit"
		}
		out = append(out, f)
	}
	return out
}

func (c *Cluster) isLong(o txn.Open) bool { return c.Now.Sub(o.Started) >= longTransaction }

func (c *Cluster) isIdle(p *txn.Producer) bool {
	return c.Now.Sub(time.UnixMilli(p.LastTimestamp)) >= longTransaction
}

func (c *Cluster) describeOpen(o txn.Open) string {
	return fmt.Sprintf("is %s, began %s ago and has a timeout of %s", o.State, span(max(c.Now.Sub(o.Started).Milliseconds(), 0)), o.Timeout)
}

func (c *Cluster) endTransaction(o txn.Open) []Cure {
	if o.State != txn.Ongoing {
		return []Cure{{What: "its outcome is decided, and it ends once all its partitions can be written: fix the findings about them"}}
	}
	return []Cure{
		{What: "let its producer end it, or wait until it times out" + since(o.Started.Add(o.Timeout))},
		{
			What:      "or, if its producer is gone, abort it",
			Cost:      "its records are never shown to read_committed consumers, and its producer is fenced; a job that resumes from a checkpoint can no longer commit it",
			Command:   command("weir transactions %s forceTerminateTransaction --transactionalId=%s", c.ConnectFlags, o.ID),
			LosesData: true,
		},
	}
}
