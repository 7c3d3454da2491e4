// Package release prints what a release of Apache Kafka implies, for kafka-features and kafka-storage.
package release

import (
	"weir/internal/node/metadata/format"
	"weir/internal/node/metadata/image"
	"weir/internal/ops/cli"
)

// VersionMapping is the sub-command version-mapping.
func VersionMapping(e *cli.Env, p *cli.Parsed) error {
	r, name := format.LatestStable(), format.LatestStable().Name
	if p.Has("release-version") {
		var err error
		name = p.Value("release-version")
		if r, err = format.ParseRelease(name, true); err != nil {
			return err
		}
	}
	e.Printf("%s=%d (%s)\n", image.FeatureMetadata, r.Level, name)
	for _, f := range format.Features() {
		e.Printf("%s=%d\n", f.Name, f.Default(r))
	}
	return nil
}
