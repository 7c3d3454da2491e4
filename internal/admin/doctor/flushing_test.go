package doctor

import (
	"strings"
	"testing"
)

// setFlushing gives topic t and a new internal topic their flush.messages.
func (c *Cluster) setFlushing(records, internalTopic, state string) {
	internal := c.Topics[0]
	internal.Name, internal.Internal = internalTopic, true
	c.Topics = append(c.Topics, internal)
	c.TopicSettings = map[string]Settings{"t": {flushKey: {Value: records}}, internalTopic: {flushKey: {Value: state}}}
}

func TestUnflushedStateIsFoundBesideAFlushedTopic(t *testing.T) {
	const never = "9223372036854775807"
	for _, x := range []struct {
		records, topic, state string
		findings              int
	}{
		{"1", "__consumer_offsets", never, 1},
		{"1", "__transaction_state", "2", 1},
		{"1", "__share_group_state", never, 1},
		{"1", "__transaction_state", "1", 0},
		{"1", "__transaction_state", "", 0},      // its settings could not be read
		{"1", "__remote_log_metadata", never, 0}, // brokers always flush it
		{"1000", "__transaction_state", never, 0},
	} {
		c := healthy()
		c.setFlushing(x.records, x.topic, x.state)
		if got := unflushedState(c); len(got) != x.findings {
			t.Errorf("%+v: found %+v", x, got)
		}
	}
}

func TestPossibleLossNamesTheSettingThatAllowedIt(t *testing.T) {
	for setting, want := range map[Setting]string{
		{Value: "1"}:                   "",
		{Value: "1000"}:                "log.flush.interval.messages of the brokers",
		{Value: "1000", OfTopic: true}: "flush.messages of t",
	} {
		c := healthy()
		c.TopicSettings = map[string]Settings{"t": {flushKey: setting}}
		var f Finding
		nameUnflushed(c, "t", &f)
		if (len(f.Cures) == 0) != (want == "") || want != "" && !strings.Contains(f.Cures[0].What, want) {
			t.Errorf("%+v: %+v", setting, f.Cures)
		}
	}
}
