package controller

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
)

// direction is the upgrade type of KIP-778.
type direction int8

const (
	up direction = iota + 1
	downSafely
	downUnsafely
)

// formatLevels are the levels of metadata.version that added records or fields. A downgrade cannot give one up.
var formatLevels = []int16{7, 8, 11, 13, 14, 15, 17, 23, 30, 32, 33}

// levelChange is one entry of an UpdateFeatures request.
type levelChange struct {
	name      string
	from, to  int16
	direction direction
}

// UpdateFeatures changes finalized feature levels, all or none. Each entry is judged against the stored levels.
func (c *Core) UpdateFeatures(s Step, req *kmsg.UpdateFeaturesRequest) Result {
	resp := kmsg.NewPtrUpdateFeaturesResponse()
	resp.Version = req.Version
	changes := levelChanges(s, req)
	cluster := c.newFeatureScope(s, changes)
	for _, change := range changes {
		if reason := cluster.objection(change); reason != "" {
			err := refuse(kerr.InvalidUpdateVersion,
				"The update failed for all features since the following feature had an error: %s", reason)
			resp.ErrorCode, resp.ErrorMessage = err.Code, err.text()
			return Result{Response: resp, Err: err}
		}
	}
	if req.Version <= 1 {
		for _, change := range changes {
			resp.Results = append(resp.Results, kmsg.UpdateFeaturesResponseResult{Feature: change.name, ErrorMessage: new("NONE")})
		}
	}
	res := Result{Response: resp, Atomic: true}
	if req.ValidateOnly {
		return res
	}
	if slices.ContainsFunc(changes, levelChange.enablesELR) {
		res.Records = c.elrSafety(s.Image)
	}
	for _, change := range changes {
		v := records.Versioned{Record: &records.FeatureLevelRecord{Name: change.name, FeatureLevel: change.to}}
		if change.name == image.FeatureKRaft {
			v.Record = &records.NoOpRecord{} // the quorum stores the level; this makes the response wait for the commit
		}
		res.Records = append(res.Records, v)
	}
	return res
}

func levelChanges(s Step, req *kmsg.UpdateFeaturesRequest) []levelChange {
	changes := make([]levelChange, len(req.FeatureUpdates))
	for i, u := range req.FeatureUpdates {
		l := levelChange{name: u.Feature, from: s.Image.Features().Level(u.Feature), to: u.MaxVersionLevel, direction: up}
		if l.name == image.FeatureKRaft {
			l.from = s.Quorum.KRaftVersion
		}
		if req.Version > 0 {
			l.direction = direction(u.UpgradeType)
		} else if u.AllowDowngrade {
			l.direction = downSafely
		}
		changes[i] = l
	}
	return changes
}

func (l levelChange) enablesELR() bool { return l.name == image.FeatureELR && l.to > 0 }

func (l levelChange) givesUp(level int16) bool { return l.to < level && level <= l.from }

// featureScope is what the entries of one request are judged against.
type featureScope struct {
	nodes         []featureNode // this controller first
	unknownVoters []int32       // have not registered, so their ranges are unknown
	metadata      int16         // metadata.version if the request succeeds
}

type featureNode struct {
	role   string
	id     int32
	ranges []image.FeatureRange
}

func (c *Core) newFeatureScope(s Step, changes []levelChange) featureScope {
	f := featureScope{nodes: []featureNode{{"Local controller", c.o.NodeID, c.o.Supported}}, metadata: s.Image.Features().Metadata}
	for _, l := range changes {
		if l.name == image.FeatureMetadata {
			f.metadata = l.to
		}
	}
	for b := range s.Image.Brokers() {
		f.nodes = append(f.nodes, featureNode{"Broker", b.ID, b.Features})
	}
	if !s.Image.Features().ControllerRegistrations() {
		return f
	}
	f.unknownVoters = without(s.Quorum.Voters, c.o.NodeID)
	for other := range s.Image.Controllers() {
		if other.ID != c.o.NodeID {
			f.nodes = append(f.nodes, featureNode{"Controller", other.ID, other.Features})
			f.unknownVoters = without(f.unknownVoters, other.ID)
		}
	}
	return f
}

// objection returns why a change is refused, or "" if it is allowed.
func (f featureScope) objection(l levelChange) string {
	invalid := func(format string, args ...any) string {
		return fmt.Sprintf("Invalid update version %d for feature %s. ", l.to, l.name) + fmt.Sprintf(format, args...)
	}
	isMetadata := l.name == image.FeatureMetadata
	node, limit, excluded := f.excluding(l)
	_, defined := image.SupportedRange(f.nodes[0].ranges, l.name)
	switch {
	case l.direction < up || l.direction > downUnsafely:
		return invalid("The controller does not support the given upgrade type.")
	case l.to < 0:
		return invalid("A feature version cannot be less than 0.")
	case excluded && limit.Max == 0:
		return invalid("%s %d does not support this feature.", node.role, node.id)
	case excluded:
		return invalid("%s %d only supports versions %d-%d", node.role, node.id, limit.Min, limit.Max)
	case len(f.unknownVoters) > 0:
		return invalid("controller %d has not registered, and may not support this feature", f.unknownVoters[0])
	case l.to < l.from && l.direction == up:
		return invalid("Can't downgrade the version of this feature without setting the upgrade type to either safe or unsafe downgrade.")
	case l.to > l.from && l.direction != up:
		return invalid("Can't downgrade to a newer version.")
	case !defined:
		return invalid("Feature %s not found.", l.name)
	case l.name == image.FeatureKRaft && l.to < l.from:
		return invalid("Can't downgrade the version of this feature.")
	case isMetadata && (l.to < image.MetadataMinimum || l.to > image.MetadataUnstable):
		return fmt.Sprintf("Invalid metadata.version %d. Valid versions are from %d to %d.",
			l.to, image.MetadataMinimum, image.MetadataUnstable)
	case isMetadata && slices.ContainsFunc(formatLevels, l.givesUp):
		why := "Refusing to perform the requested downgrade because it might delete metadata information."
		if l.direction == downUnsafely {
			why = "Unsafe metadata downgrade is not supported in this version."
		}
		return fmt.Sprintf("Unsupported metadata.version downgrade from %d to %d. %s", l.from, l.to, why)
	case l.enablesELR() && f.metadata < image.MetadataELR:
		return invalid("%s could not be set to %d because it depends on metadata.version level %d", l.name, l.to, image.MetadataELR)
	}
	return ""
}

// excluding returns the first node that cannot run at the new level, with its range.
func (f featureScope) excluding(l levelChange) (featureNode, image.FeatureRange, bool) {
	turnsOff := l.to == 0 && l.name != image.FeatureMetadata
	for _, node := range f.nodes {
		if r, listed := image.SupportedRange(node.ranges, l.name); !turnsOff && (!listed || !covers(r, l.to)) {
			return node, r, true
		}
	}
	return featureNode{}, image.FeatureRange{}, false
}
