package sim

import (
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// foreign returns the id under which a node of the other cluster appears in a cluster's lanes and routes.
func foreign(id int32) int32 { return -1000 - id }

// versionsOf returns the API versions of an old release, or nil for the newest.
func versionsOf(release string) *kversion.Versions {
	if release == "" {
		return nil
	}
	return kversion.FromString(release)
}

// disturbLink cuts or slows the connections that this cluster's brokers open to the other, for one of them or all.
func (s *side) disturbLink() {
	w, remote := s.w, s.other.w
	if w.healed {
		return
	}
	w.after(w.between(200, 1200), s.disturbLink)
	if w.check.meta.image.Mirrors().NumActive() == 0 {
		return
	}
	w.count.LinkCuts++
	from, to, d, how := oneOf(w.random(), w.anyNode(), nil), oneOf(w.random(), remote.anyNode(), nil), w.between(20, 900), w.random().IntN(4)
	for _, a := range w.nodes {
		for _, b := range remote.nodes {
			out, back := route{from: foreign(a.id), to: b.id}, route{from: b.id, to: foreign(a.id)}
			switch {
			case from != nil && a != from || to != nil && b != to:
			case how == 0:
				remote.slow[back] = w.between(20, 80)
				w.after(d, func() { delete(remote.slow, back) })
			case how == 1:
				remote.block(back, d)
			default:
				remote.block(out, d)
			}
		}
	}
}

// limitVersions makes the cluster look like its release of Apache Kafka.
func (s *side) limitVersions(res *kmsg.ApiVersionsResponse) {
	if s.versions == nil {
		return
	}
	var keys []kmsg.ApiVersionsResponseApiKey
	for _, k := range res.ApiKeys {
		if newest, ok := s.versions.LookupMaxKeyVersion(k.ApiKey); ok {
			k.MaxVersion = min(k.MaxVersion, newest)
			keys = append(keys, k)
		}
	}
	res.ApiKeys = keys
}
