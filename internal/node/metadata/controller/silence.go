package controller

import (
	"fmt"
	"slices"

	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/racks"
	"weir/internal/node/metadata/standing"
)

// SilentBroker is a failure detector's verdict: the broker has sent no heartbeat and responded to no probe.
type SilentBroker struct {
	BrokerRef
	SilenceMs int64
	AtMs      int64   // the time of the verdict
	Failing   []int32 // the brokers that have stopped responding too, with or without a verdict
}

// FenceSilent fences silent brokers before their sessions end. The verdict may be wrong, so it must not take any partition
// below min.insync.replicas, or below a strict weir.min.insync.racks. A broker that some partition needs stays unfenced, and
// leaves only the other partitions. A drained replica that keeps up counts as in sync, or a drain would delay every
// failover.
func (c *Core) FenceSilent(s Step, silent []SilentBroker) Result {
	d := image.NewDelta(s.Image)
	var res Result
	for _, v := range silent {
		img, ses := d.Image(), c.soft.brokers[v.ID]
		b, ok := img.Broker(v.ID)
		if !ok || b.Epoch != v.Epoch || b.Fenced || ses == nil || ses.presence == heartbeating && ses.contactMs > v.AtMs {
			continue
		}
		spare, needed := c.splitByNeed(img, b.ID, v.Failing)
		if len(needed) == 0 {
			c.died(ses, s.NowMs)
			res.Warnings = append(res.Warnings, fmt.Sprintf("broker %d fenced, epoch %d: silent for %d ms", b.ID, b.Epoch, v.SilenceMs))
			res.Records = replay(d, res.Records, c.changeStatus(img, b, fencing))
			continue
		}
		ses.presence, ses.returnDueMs = sidelined, 0
		t, _ := img.TopicByID(needed[0].Topic)
		res.Warnings = append(res.Warnings, fmt.Sprintf(
			"broker %d silent for %d ms: removed from %d ISRs, but not fenced before its session ends: %d partitions need it, such as %s-%d",
			b.ID, v.SilenceMs, len(spare), len(needed), t.Name, needed[0].Partition))
		res.Records = replay(d, res.Records, c.changeAll(img, brokerLeft{id: b.ID}, spare))
	}
	return res
}

// splitByNeed divides the partitions in whose ISR a broker is into those that stay writable without it and the rest.
// At least one remaining member must be responsive. Otherwise the only member might be one that never returns, and
// this broker could not lead when it does.
func (c *Core) splitByNeed(img *image.Image, broker int32, failing []int32) (spare, needed []image.PartitionID) {
	rule := racks.Of(img)
	var others []int32
	for _, id := range inISR(img, broker) {
		t, _ := img.TopicByID(id.Topic)
		p, successor := img.Partition(id), false
		others = others[:0]
		for _, member := range p.ISR {
			if member != broker && standing.IsOnline(img, p, member) {
				others = append(others, member)
				ses := c.soft.brokers[member]
				successor = successor || !slices.Contains(failing, member) && (ses == nil || ses.presence != sidelined)
			}
		}
		others = append(others, c.listReadySpares(img, p, failing)...)
		if successor && len(others) >= c.minISR(img, t) && rule.Accepts(others) {
			spare = append(spare, id)
		} else {
			needed = append(needed, id)
		}
	}
	return spare, needed
}

// presence is the evidence that this controller has for a session.
type presence uint8

const (
	presumed presence = iota // no heartbeat has reached this controller yet
	heartbeating
	sidelined // silent, but needed by a partition
)

func (c *Core) noteHeartbeat(ses *session, nowMs int64) {
	if ses.presence == sidelined {
		c.returned(ses, nowMs)
	}
	ses.presence, ses.contactMs = heartbeating, nowMs
}

// takeoverMs is how long a session without heartbeats keeps a new process with the same broker id from registering.
// It is longer than the heartbeat interval, so an old process that is alive has shown that by then.
const takeoverMs = 400

// supersedes reports whether a new incarnation may end the session of the registered one. It must have the same
// addresses and disks, as a restarted container does, while the registered one shows no sign of life.
func (c *Core) supersedes(next, old *image.Broker, nowMs int64) bool {
	ses := c.soft.brokers[old.ID]
	return c.o.FastDetection && ses.presence != heartbeating && nowMs-ses.contactMs >= takeoverMs &&
		len(old.Dirs) > 0 && len(directoriesMinus(old.Dirs, next.Dirs)) == 0 && slices.Equal(old.Endpoints, next.Endpoints)
}

// minPauseMs is how overdue a Tick must be to show that this controller did not run.
const minPauseMs = 1000

// DiscountPause extends the sessions by the time for which this controller did not run, and so could not read heartbeats.
// The driver calls it before each step, with the last result of NextTick.
func (c *Core) DiscountPause(dueMs, nowMs int64) {
	if dueMs > nowMs-minPauseMs {
		return
	}
	for _, ses := range c.soft.brokers {
		if ses.contactMs != noContact {
			ses.contactMs = min(ses.contactMs+nowMs-dueMs, nowMs)
		}
	}
}

// ProbeMajority makes sure that the metadata log has a record that was appended after the brokers fell silent. The
// driver fences them only when that record is committed, which proves that this controller is not the one cut off.
func (c *Core) ProbeMajority(Step) Result {
	const shortestSilenceMs = 600
	if c.o.NoOpIntervalMs > 0 && c.o.NoOpIntervalMs < shortestSilenceMs {
		return Result{} // Tick has written one, and another commit would delay the failover
	}
	return Result{Records: []records.Versioned{{Record: &records.NoOpRecord{}}}}
}
