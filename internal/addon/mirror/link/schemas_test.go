package link

import (
	"fmt"
	"testing"

	"weir/internal/common/config"
	"weir/internal/node/metadata/mirror"
)

func TestLinkTakesTheSchemasOrDoesNotStart(t *testing.T) {
	const name = config.RegistryTopic
	orders, without := mirror.Link{Topics: "orders"}, mirror.Link{Topics: "orders", ExcludeTopics: name}
	for _, c := range []struct {
		link   mirror.Link
		source *sourceTopic
		hasOwn bool
		want   string // the conflicts, the denied topics, and whether the schemas and the orders are mirrored
	}{
		{orders, &sourceTopic{}, false, "[] [] true true"},
		{orders, &sourceTopic{}, true, "[_schemas] [] false false"},
		{orders, &sourceTopic{denied: true, isHidden: true}, true, "[] [_schemas] false false"},
		{orders, &sourceTopic{denied: true, isHidden: true}, false, "[] [] false true"}, // no registry misreads them
		{orders, &sourceTopic{isHidden: true}, true, "[] [] false true"},                // the source has none
		{orders, &sourceTopic{denied: true}, false, "[] [_schemas] false false"},
		{orders, &sourceTopic{deniesRead: true}, false, "[] [_schemas] false false"},
		{orders, &sourceTopic{deniesRead: true, isHidden: true}, true, "[] [_schemas] false false"},
		{without, &sourceTopic{denied: true}, false, "[] [] false true"},
		{without, &sourceTopic{}, true, "[] [] false true"},
		{without, &sourceTopic{}, false, "[] [] false true"},
		{mirror.Link{Topics: "misspelt"}, &sourceTopic{}, false, "[] [] false false"},
	} {
		inRig(t, func(r *rig) {
			c.source.partitions, c.source.retention = 1, "-1"
			r.src.topics[name] = c.source
			if c.hasOwn {
				r.change(func() { r.addTopicLocked(name, 1, 1) })
			}
			s := r.start(c.link)
			img := r.image()
			got := fmt.Sprint(s.Conflicts, s.Denied, !img.MirrorOf(name).Writable(), !img.MirrorOf("orders").Writable())
			if got != c.want {
				t.Errorf("%+v: got %s", c, got)
			}
		})
	}
}

func TestRunningLinkGoesOnWithoutTheSchemas(t *testing.T) {
	inRig(t, func(r *rig) {
		r.start(mirror.Link{Topics: "orders.*"})
		r.change(func() { r.addTopicLocked(config.RegistryTopic, 1, 1) })
		r.src.change(func() {
			r.src.topics[config.RegistryTopic] = &sourceTopic{partitions: 1, retention: "-1"}
			r.src.topics["orders2"] = &sourceTopic{partitions: 1, retention: "-1"}
		})
		if s := r.status(); len(s.Conflicts) != 1 || r.topic("orders2") == nil {
			t.Errorf("the status is %+v", s)
		}
	})
}
