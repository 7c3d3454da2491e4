package controller

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/meaning"
	"weir/internal/config"
	"weir/internal/metadata/image"
	"weir/internal/protocol/records"
	"weir/internal/protocol/uuid"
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
