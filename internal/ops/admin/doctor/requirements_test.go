package doctor

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
)

func TestBrokersThatCannotCheckSchemas(t *testing.T) {
	const finding = "1 broker cannot check the schemas of t"
	var hidden *string
	for name, test := range map[string]struct {
		values []*string // as each broker shows the key
		want   []string
	}{
		"all check":           {[]*string{new("true"), new("true")}, nil},
		"the first does not":  {[]*string{hidden, new("true")}, []string{finding}},
		"the second does not": {[]*string{new("true"), hidden}, []string{finding}},
		"none can tell":       {[]*string{hidden}, []string{finding}},
		"off, seen first":     {[]*string{new("false"), hidden}, nil},
		"off, seen last":      {[]*string{hidden, new("false")}, nil},
	} {
		c := healthy()
		for id, value := range test.values {
			x := kmsg.DescribeConfigsResponseResource{ResourceName: "t"}
			x.Configs = append(x.Configs, kmsg.DescribeConfigsResponseResourceConfig{
				Name: config.KeyRequireValueSchema, Value: value, Source: byTopic,
			})
			if c.Requirements.noteTopic(x) {
				c.Requirements.Ignoring = append(c.Requirements.Ignoring, int32(id))
			}
		}
		var got []string
		for _, f := range Check(c) {
			got = append(got, f.Title)
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestBrokersThatHaveLostARequirement(t *testing.T) {
	c := healthy()
	c.Requirements.Topics = map[string]bool{"lost": true, "kept": true, "off": false}
	c.Requirements.noteLosses([]int32{3, 2, 1}, map[int32]map[string]bool{
		1: {"lost": false, "off": false}, 2: {"lost": true, "kept": true, "off": false}, 3: {"kept": true},
	})
	found := Check(c)
	if len(found) != 1 || found[0].Title != "1 broker lost the requirement of schemas for lost" {
		t.Errorf("got %+v", found)
	}
}
