package plan

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
)

// NeedsSchemas reports whether a link must see to the registry's topic. It need not if it copies nothing, or if another
// link brings that topic from the same source.
func NeedsSchemas(img *image.Image, l *mirror.Link, source []kmsg.MetadataResponseTopic) bool {
	if !l.SelectsTopic(config.RegistryTopic) {
		return false
	}
	m := img.MirrorOf(config.RegistryTopic)
	if l.Mirrored(m) {
		return true
	}
	if !m.Writable() && m.SourceClusterID == l.SourceClusterID {
		return false
	}
	return l.MatchesTopic(config.RegistryTopic) || slices.ContainsFunc(source, func(s kmsg.MetadataResponseTopic) bool {
		return s.Topic != nil && !s.IsInternal && l.MatchesTopic(*s.Topic)
	})
}

// hasOutlivedSchemas reports whether a link still copies records although its mirror of the registry's topic has ended.
// The two registries then give the same ids to different schemas.
func (p *Topics) hasOutlivedSchemas(img *image.Image, l *mirror.Link) bool {
	m := img.MirrorOf(config.RegistryTopic)
	if l.Closed || !l.SelectsTopic(config.RegistryTopic) || !l.Mirrored(m) || !m.Writable() {
		return false
	}
	isMirroring := func(other Mirror) bool { return other.State.State == mirror.Mirroring }
	return len(p.Create) > 0 || slices.ContainsFunc(p.Copying, isMirroring)
}

// HoldBack keeps a link that cannot take the schemas from starting. One that has mirrors goes on, because a copy with
// doubtful schemas is better than none, and its promotion is refused.
func (p *Topics) HoldBack(img *image.Image, l *mirror.Link) {
	for t := range img.Mirrors().Topics() {
		if l.Mirrored(t) {
			return
		}
	}
	p.Create = nil
}
