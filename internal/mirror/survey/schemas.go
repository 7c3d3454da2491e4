package survey

import (
	"slices"

	"weir/internal/config"
)

// SchemaRisk is the consequence of LacksSchemas, and SchemaAdvice its remedy.
const (
	SchemaRisk   = "this cluster's schema registry does not follow the source's, so copied records may be decoded with the wrong schema, or not at all"
	SchemaAdvice = "if the records use schemas, mirror " + config.RegistryTopic +
		" too, as docs/operate/moving-schemas.md describes"
)

// LacksSchemas reports whether the cluster has a registry, and a link copies records but not the schemas that their ids refer to.
// The planned topics count as copied.
func (v *View) LacksSchemas(link string, planned ...string) bool {
	if !v.HasRegistry || slices.Contains(planned, config.RegistryTopic) {
		return false
	}
	copied := slices.DeleteFunc(v.Mirrors(link), func(t Topic) bool { return t.Mirror.Writable() })
	switch t, l := v.Topic(config.RegistryTopic), v.State.Link(link); {
	case t != nil && !t.Mirror.Writable(): // the schemas may come from another source
		return len(copied) > 0 && copied[0].Mirror.SourceClusterID != t.Mirror.SourceClusterID
	case t == nil && l != nil && l.Err == nil && l.SelectsTopic(config.RegistryTopic):
		return false // the source has no schemas yet
	}
	return len(copied)+len(planned) > 0
}
