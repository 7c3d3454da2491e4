package controller

import (
	"cmp"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
)

const directoryLimit = 1000

// admit returns the reason why a broker may not register, if there is one.
func (c *Core) admit(s Step, clusterID string, b *image.Broker) *Error {
	stored, known := s.Image.Broker(b.ID)
	contested := known && stored.Incarnation != b.Incarnation && c.validSession(b.ID, stored.Epoch, s.NowMs)
	switch {
	case clusterID != c.o.ClusterID:
		return refuse(kerr.InconsistentClusterID, "Expected cluster ID %s, but got cluster ID %s", c.o.ClusterID, clusterID)
	case contested && !c.supersedes(b, stored, s.NowMs):
		return refuse(kerr.DuplicateBrokerRegistration, "Another broker is registered with that broker id (incarnation %s, yours is %s). "+
			"If the broker was recently restarted this should self-resolve once the heartbeat manager expires the broker's session.",
			stored.Incarnation, b.Incarnation)
	case b.ID < 0:
		return refuse(kerr.InvalidRegistration, "Broker id %d is negative.", b.ID)
	case b.MigratingZk:
		return refuse(kerr.BrokerIDNotRegistered, "Controller does not support registering ZK brokers.")
	}
	return cmp.Or(admitDisks(s.Image, b), admitRanges(s.Image.Features(), b.Features))
}

// admitDisks requires that a broker has directories, and that each id names one directory in the whole cluster.
func admitDisks(img *image.Image, b *image.Broker) *Error {
	switch {
	case !img.Features().Directories():
		return nil
	case len(b.Dirs) == 0:
		return refuse(kerr.InvalidRegistration, "No directories specified in request")
	case len(b.Dirs) > directoryLimit:
		return refuse(kerr.InvalidRegistration, "%d directories exceed the limit of %d", len(b.Dirs), directoryLimit)
	}
	claimed := map[uuid.UUID]bool{}
	for _, dir := range b.Dirs {
		switch {
		case dir.Reserved():
			return refuse(kerr.InvalidRegistration, "Reserved directory ID in request")
		case claimed[dir]:
			return refuse(kerr.InvalidRegistration, "Duplicate directory ID in request")
		}
		claimed[dir] = true
	}
	for other := range img.Brokers() {
		for _, dir := range other.Dirs {
			if other.ID != b.ID && claimed[dir] {
				return refuse(kerr.InvalidRegistration, "Broker %d is already registered with directory %s", other.ID, dir)
			}
		}
	}
	return nil
}

// admitRanges requires that a broker supports every finalized level.
func admitRanges(finalized image.Features, ranges []image.FeatureRange) *Error {
	mismatch := func(r image.FeatureRange) *Error {
		return refuse(kerr.UnsupportedVersion, "Unable to register because the broker does not support finalized version %d of %s. "+
			"The broker wants a version between %d and %d, inclusive.", finalized.Level(r.Name), r.Name, r.Min, r.Max)
	}
	for _, r := range ranges {
		if r.Name != image.FeatureKRaft && !covers(r, finalized.Level(r.Name)) {
			return mismatch(r)
		}
	}
	if _, listed := image.SupportedRange(ranges, image.FeatureMetadata); !listed {
		return refuse(kerr.InvalidRegistration, "Request features do not contain 'metadata.version'")
	}
	for name := range finalized.All() {
		if r, listed := image.SupportedRange(ranges, name); !listed {
			return mismatch(r)
		}
	}
	return nil
}

func covers(r image.FeatureRange, level int16) bool { return r.Min <= level && level <= r.Max }
