package format

import (
	"fmt"
	"log/slog"
	"slices"
	"strconv"

	"weir/internal/common/config"
	"weir/internal/node/metadata/image"
)

// ServedWith returns the feature levels that a node with this configuration serves in full.
func ServedWith(s *config.Static) []image.FeatureRange {
	return Served(s.Bool("unstable.feature.versions.enable"))
}

// CheckLevels returns an error if a level is above what this node serves, and names the Apache Kafka release that it belongs to.
// Features that Weir does not know by name pass: see WarnOfUnserved.
func CheckLevels(served []image.FeatureRange, levels map[string]int16) error {
	newest, _ := ReleaseOf(image.MetadataLatest)
	for _, f := range served {
		level := levels[f.Name]
		if level <= f.Max {
			continue
		}
		origin := "an Apache Kafka release newer than " + newest.kafka()
		limit := strconv.Itoa(int(f.Max))
		if f.Name == image.FeatureMetadata {
			if r, known := ReleaseOf(level); known {
				origin = fmt.Sprintf("Apache Kafka %s (%s)", r.kafka(), r.Name)
			}
			r, _ := ReleaseOf(f.Max)
			limit = fmt.Sprintf("%s (%d)", r.Name, r.Level)
		}
		return fmt.Errorf("%s %d belongs to %s, and is newer than %s, the newest that this Weir serves; "+
			"keep this node on software that has that level", f.Name, level, origin, limit)
	}
	return nil
}

// Registered returns the levels that a broker registers with: those it serves, and those that the cluster has finalized already.
func Registered(served []image.FeatureRange, img *image.Image) []image.FeatureRange {
	out := slices.Clone(served)
	for name, level := range img.Features().All() {
		i := slices.IndexFunc(out, func(f image.FeatureRange) bool { return f.Name == name })
		switch {
		case i < 0:
			out = append(out, image.FeatureRange{Name: name, Min: 0, Max: level})
		case out[i].Max < level:
			out[i].Max = level
		}
	}
	return out
}

// WarnOfUnserved logs the finalized feature levels that this node does not serve yet. Their records are kept.
func WarnOfUnserved(served []image.FeatureRange, img *image.Image, logger *slog.Logger) {
	for name, level := range img.Features().All() {
		high := int16(0)
		for _, f := range served {
			if f.Name == name {
				high = f.Max
			}
		}
		if level > high {
			logger.Warn("the cluster has finalized a feature level that this node does not serve yet; its records are kept as they are",
				"feature", name, "level", level, "served", high)
		}
	}
}
