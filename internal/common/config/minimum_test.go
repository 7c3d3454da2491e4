package config

import (
	"slices"
	"testing"

	"weir/internal/common/base/meaning"
)

func TestBuiltInMinimumIsDescribedAsAnInheritedNumber(t *testing.T) {
	static := load(t, "static.properties")
	find := func(entries []Entry) Entry {
		return entries[slices.IndexFunc(entries, func(e Entry) bool { return e.Name == keyMinISR })]
	}
	for _, x := range []struct {
		cluster, topic, want string
		source               int8
	}{
		{meaning.BuiltInMinISR, "", "2", SourceClusterDefault},
		{meaning.BuiltInMinISR, meaning.LoweredMinISR, "1", SourceClusterDefault},
		{meaning.BuiltInMinISR, "1", "1", SourceTopic},
		{"2", "", "2", SourceClusterDefault},
	} {
		e := NewEffective(static, map[string]string{keyMinISR: x.cluster}, nil)
		overrides := map[string]string{}
		if x.topic != "" {
			overrides[keyMinISR] = x.topic
		}
		got := find(e.DescribeTopic(overrides))
		if *got.Value != x.want || *got.Synonyms[0].Value != x.want || got.Source != x.source {
			t.Errorf("%+v: %s from source %d", x, *got.Value, got.Source)
		}
		isBuiltIn := slices.ContainsFunc(find(e.DescribeClusterDefault()).Synonyms, IsBuiltInMinISR)
		if isBuiltIn != (x.cluster == meaning.BuiltInMinISR) {
			t.Errorf("%+v: shown as built in: %v", x, isBuiltIn)
		}
	}
}
