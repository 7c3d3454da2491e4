package controller

import (
	"fmt"
	"slices"

	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
)

// FencedReplicasPerWrite is the number of replicas at which a write stops fencing further brokers. A large zone thus
// takes several writes, so that the first elections and other requests need not wait for all of its records.
const FencedReplicasPerWrite = 25_000

// statusChange is a change of a broker's registration, with the partition events that it causes.
type statusChange uint8

const (
	noChange statusChange = iota
	fencing
	unfencing
	shuttingDown
)

// changeStatus returns the records of a change. Their order keeps a fenced broker from leading at any offset of the log.
func (c *Core) changeStatus(img *image.Image, b *image.Broker, change statusChange) []records.Versioned {
	switch change {
	case fencing:
		left := c.changeAll(img, brokerLeft{id: b.ID}, inISR(img, b.ID))
		return append(left, amend(b, 0, amendment{Fenced: 1}))
	case unfencing:
		leaderless := matching(img.PartitionsOn(b.ID), isLeaderless)
		return slices.Insert(c.changeAll(img, brokerUnfenced{b.ID}, leaderless), 0, amend(b, 0, amendment{Fenced: -1}))
	case shuttingDown:
		left := c.changeAll(img, brokerLeft{id: b.ID}, inISR(img, b.ID))
		if b.InControlledShutdown {
			return left
		}
		return slices.Insert(left, 0, amend(b, 1, amendment{InControlledShutdown: 1}))
	default:
		return nil
	}
}

// amendment changes a registration. Its zero fields change nothing.
type amendment = records.BrokerRegistrationChangeRecord

// amend addresses an amendment to a registration. The version is the first that has the field.
func amend(b *image.Broker, version int16, r amendment) records.Versioned {
	r.BrokerID, r.BrokerEpoch = b.ID, b.Epoch
	return records.Versioned{Record: &r, Version: version}
}

// FenceDead fences brokers whose processes have exited, in one batch, and lets their next processes register at once.
// It skips a broker that has registered again since, or is already fenced.
func (c *Core) FenceDead(s Step, dead []BrokerRef) Result {
	d := image.NewDelta(s.Image)
	var res Result
	for _, ref := range dead {
		img := d.Image()
		b, ok := img.Broker(ref.ID)
		if !ok || b.Epoch != ref.Epoch {
			continue
		}
		if ses := c.soft.brokers[ref.ID]; ses != nil && ses.epoch == ref.Epoch {
			c.died(ses, s.NowMs)
		}
		if b.Fenced {
			continue
		}
		res.Notes = append(res.Notes, fmt.Sprintf("broker %d fenced, epoch %d: process exited", b.ID, b.Epoch))
		res.Records = replay(d, res.Records, c.changeStatus(img, b, fencing))
	}
	return res
}
