package controller

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
	"weir/internal/common/config"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/racks"
)

// A cluster that was converted from ZooKeeper mode, or restored from tiered storage, begins with partitions whose brokers have never registered.

func isAdopted(img *image.Image) bool {
	return img.Configs(image.ResourceBroker, "")[config.KeyAdoptedExport] != ""
}

// arrivesComplete reports whether this is the first registration of a broker that stopped cleanly in ZooKeeper mode, and so
// still is what ZooKeeper's ISRs say. Such a broker gives the previous epoch 0, which no registration has.
func arrivesComplete(img *image.Image, req *kmsg.BrokerRegistrationRequest) bool {
	_, registered := img.Broker(req.BrokerID)
	return !registered && req.Version >= 3 && req.PreviousBrokerEpoch == meaning.CompleteLogsEpoch && isAdopted(img)
}

// awaitsArrival reports whether an unregistered broker's replica dates from ZooKeeper mode, and may hold records that no other has.
func awaitsArrival(img *image.Image, p *image.Partition, broker int32) bool {
	return p.Directory(broker) == uuid.DirMigrating && isAdopted(img)
}

// stopAwaiting adds to recs the records after which no election waits for a broker to arrive.
func (c *Core) stopAwaiting(img *image.Image, broker int32, recs []records.Versioned) []records.Versioned {
	d := image.NewDelta(img)
	replay(d, nil, recs)
	img = d.Image()
	return append(recs, c.changeAll(img, dirAssigned{&image.Broker{ID: broker}, uuid.DirUnassigned}, awaiting(img, broker))...)
}

// awaiting returns the partitions that would wait for a broker even if it were not registered.
func awaiting(img *image.Image, broker int32) []image.PartitionID {
	return matching(img.PartitionsOn(broker), func(p *image.Partition) bool { return awaitsArrival(img, p, broker) })
}

// dropAbsent returns the records that remove brokers which have not started from this broker's ISRs, one session
// timeout after its start. It runs on a heartbeat, so that a dead broker never becomes the only member.
func (c *Core) dropAbsent(img *image.Image, broker int32, nowMs int64) []records.Versioned {
	ses := c.soft.brokers[broker]
	if ses.absentDueMs == 0 || nowMs < ses.absentDueMs || !isAdopted(img) {
		return nil
	}
	ses.absentDueMs = 0
	rule := racks.Of(img)
	var recs []records.Versioned
	for id, p := range img.PartitionsOn(broker) {
		present := slices.DeleteFunc(list(p.ISR), func(member int32) bool { return !active(img, member) })
		if isLeaderless(p) || len(present) == len(p.ISR) || !slices.Contains(present, broker) {
			continue
		}
		topic, _ := img.TopicByID(id.Topic)
		if len(present) < c.minISR(img, topic) || !rule.Accepts(present) {
			continue // writes would still fail, and the partition would lose possible leaders
		}
		record, changed := c.change(img, topic, id.Partition, p, isrAltered{present, p.Recovering})
		if changed {
			recs = append(recs, record)
		}
	}
	return recs
}

// refuseOriginOps keeps what decides whether a cluster may change the store of tiered storage.
func refuseOriginOps(img *image.Image, res image.Resource, ops []configOp) *Error {
	restored := image.Origin(img.Configs(res.Type, res.Name)[config.KeyAdoptedExport]).IsRestored()
	for _, op := range ops {
		if op.key == config.KeyAdoptedExport && (restored || op.value != nil && image.Origin(*op.value).IsRestored()) {
			return refuse(kerr.InvalidConfig, "%s is set by weir restore, and cannot be changed.", op.key)
		}
	}
	return nil
}
