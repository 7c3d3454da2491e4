package controller

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/meaning"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/drain"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/standing"
)

func isDrainOp(op configOp) bool {
	return strings.HasPrefix(op.key, meaning.DrainPrefix) || strings.HasPrefix(op.key, meaning.RejoiningPrefix)
}

// alterDrains returns the records with which an operator drains brokers and returns them.
func alterDrains(s Step, ops []configOp) ([]records.Versioned, *Error) {
	var recs []records.Versioned
	for _, op := range ops {
		id, isValid := image.ParseDrainKey(op.key)
		if !isValid {
			return nil, refuse(kerr.InvalidRequest,
				"%.100q is not %s and a broker's id. A request that changes drains can change nothing else.",
				op.key, meaning.DrainPrefix)
		}
		if op.kind == opDelete {
			recs = append(recs, endDrain(s.Image, id)...)
			continue
		}
		if err := checkDrain(s, id, op); err != nil {
			return nil, err
		}
		recs = append(recs, drainRecord(id, op.value))
	}
	return recs, nil
}

func checkDrain(s Step, id int32, op configOp) *Error {
	if op.kind != opSet || drain.Origin(*op.value) != drain.Manual {
		return refuse(kerr.InvalidConfig, "%s can only be set to %q, or deleted.", op.key, drain.Manual)
	}
	if _, registered := s.Image.Broker(id); !registered {
		return refuse(kerr.BrokerIDNotRegistered, "No broker with id %d is registered.", id)
	}
	if unable := drain.ListUnable(s.Image, s.Quorum.Voters); len(unable) > 0 {
		return refuse(kerr.InvalidConfig, "Nodes %v run Apache Kafka, which ignores a drain: "+
			"replace them with Weir, or unregister those that are gone.", unable)
	}
	return nil
}

// endDrain returns no record if the broker is not drained. It marks the broker as rejoining first, so that no image
// lets a throttle hold it back.
func endDrain(img *image.Image, id int32) []records.Versioned {
	switch {
	case !img.IsDrained(id):
		return nil
	case isInAllISRs(img, id):
		return []records.Versioned{drainRecord(id, nil)}
	}
	return []records.Versioned{rejoiningRecord(id, new("true")), drainRecord(id, nil)}
}

// finishRejoining returns the record that makes a formerly drained broker an ordinary one, when that is due.
func finishRejoining(img *image.Image, id int32) []records.Versioned {
	if !img.IsRejoining(id) || !isInAllISRs(img, id) {
		return nil
	}
	return []records.Versioned{rejoiningRecord(id, nil)}
}

// isInAllISRs ignores the replicas that a reassignment adds, because no drain has kept those out. It also ignores
// offline replicas, which may never return. A partition without a leader counts: its replica still has to catch up.
func isInAllISRs(img *image.Image, id int32) bool {
	b, isRegistered := img.Broker(id)
	if !isRegistered {
		return true
	}
	for _, p := range img.PartitionsOn(id) {
		if !slices.Contains(p.ISR, id) && !slices.Contains(p.Adding, id) && b.HasOnlineDir(p.Directory(id)) {
			return false
		}
	}
	return true
}

// forgetDrain returns the records that keep a new broker with the same id from inheriting anything of a drain.
func forgetDrain(img *image.Image, id int32) (recs []records.Versioned) {
	if img.IsDrained(id) {
		recs = append(recs, drainRecord(id, nil))
	}
	if img.IsRejoining(id) {
		recs = append(recs, rejoiningRecord(id, nil))
	}
	return recs
}

func rejoiningRecord(id int32, value *string) records.Versioned {
	return image.ConfigRecord(image.Resource{Type: image.ResourceBroker}, image.RejoiningKey(id), value)
}

func drainRecord(id int32, value *string) records.Versioned {
	return image.ConfigRecord(image.Resource{Type: image.ResourceBroker}, image.DrainKey(id), value)
}

// checkDrainKeys refuses the drains that have not come through alterDrains.
func checkDrainKeys(res image.Resource, ops []configOp) *Error {
	for _, op := range ops {
		if res.Type == image.ResourceBroker && op.kind != opDelete && isDrainOp(op) {
			return refuse(kerr.InvalidRequest,
				"%.100q cannot be set on one broker, or with AlterConfigs; use weir drain.", op.key)
		}
	}
	return nil
}

// listReadySpares returns the spares that can be expected to join a partition's ISR at once.
func (c *Core) listReadySpares(img *image.Image, p *image.Partition, failing []int32) []int32 {
	return slices.DeleteFunc(drain.ListSpares(p, img.IsDrained), func(id int32) bool {
		ses := c.soft.brokers[id]
		isSilent := slices.Contains(failing, id) || ses != nil && ses.presence == sidelined
		return isSilent || c.mayLag(id, p.Leader) || !standing.IsOnline(img, p, id)
	})
}

// mayLag goes by the leader's last heartbeat. Outside the ISR, a slow or busy follower can fall far behind.
func (c *Core) mayLag(follower, leader int32) bool {
	ses := c.soft.brokers[leader]
	return ses != nil && (slices.Contains(ses.slowness.Slow, follower) || slices.Contains(ses.slowness.Busy, follower))
}
