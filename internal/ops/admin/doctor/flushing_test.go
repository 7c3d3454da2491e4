package doctor

import (
	"strings"
	"testing"

	"weir/internal/common/config"
)

const kafkasInterval = "9223372036854775807"

// These are a topic's settings as a broker describes them.
var (
	syncedByDefault   = Settings{flushKey: {Value: kafkasInterval}}
	withCopiedLine    = Settings{flushKey: {Value: "10000", OfTopic: true}}
	unsyncedByItself  = Settings{flushKey: {Value: kafkasInterval}, config.KeySync: {Value: "false", OfTopic: true}}
	unsyncedByBrokers = Settings{flushKey: {Value: kafkasInterval}, config.KeySync: {Value: "false"}}
	syncedByInterval  = Settings{flushKey: {Value: "1"}, config.KeySync: {Value: "false", OfTopic: true}}
)

// setFlushing gives topic t and a new internal topic their settings, on brokers of Weir.
func (c *Cluster) setFlushing(records Settings, internalTopic string, state Settings) {
	internal := c.Topics[0]
	internal.Name, internal.Internal = internalTopic, true
	c.Topics = append(c.Topics, internal)
	c.TopicSettings = map[string]Settings{"t": records, internalTopic: state}
	c.Settings = map[int32]Settings{1: {config.KeyFastDetection: {Value: "true"}}}
}

func TestUnflushedStateIsFoundBesideAFlushedTopic(t *testing.T) {
	for _, x := range []struct {
		records  Settings
		topic    string
		state    Settings
		findings int
	}{
		{syncedByDefault, "__consumer_offsets", unsyncedByItself, 1},
		{syncedByInterval, "__transaction_state", unsyncedByBrokers, 1},
		{withCopiedLine, "__share_group_state", unsyncedByItself, 1},
		{syncedByDefault, "__transaction_state", withCopiedLine, 0},
		{syncedByDefault, "__transaction_state", nil, 0},                 // its settings could not be read
		{nil, "__transaction_state", unsyncedByBrokers, 0},               // likewise
		{syncedByDefault, "__remote_log_metadata", unsyncedByBrokers, 0}, // brokers always flush it
		{unsyncedByBrokers, "__transaction_state", unsyncedByBrokers, 0},
	} {
		c := healthy()
		c.setFlushing(x.records, x.topic, x.state)
		if got := unflushedState(c); len(got) != x.findings {
			t.Errorf("%+v: found %+v", x, got)
		}
	}
}

func TestOnlyATopicThatTurnsItsSyncsOffIsNamed(t *testing.T) {
	for i, settings := range []Settings{unsyncedByItself, syncedByDefault, withCopiedLine, syncedByInterval, nil} {
		c := healthy()
		c.setFlushing(settings, offsetsTopic, syncedByDefault)
		if got := syncsOffInTopics(c); (got != nil) != (i == 0) {
			t.Errorf("%+v: found %+v", settings, got)
		}
	}
}

func TestPossibleLossNamesTheSettingThatAllowedIt(t *testing.T) {
	for _, x := range []struct {
		settings Settings
		hasKafka bool
		want     string
	}{
		{withCopiedLine, false, ""},
		{syncedByInterval, true, ""},
		{unsyncedByBrokers, false, "weir.sync.enable of the brokers"},
		{unsyncedByItself, false, "weir.sync.enable of t"},
		{syncedByDefault, true, "log.flush.interval.messages of Apache Kafka's brokers"},
	} {
		c := healthy()
		c.setFlushing(x.settings, offsetsTopic, nil)
		if x.hasKafka {
			c.Settings[2] = Settings{}
		}
		var f Finding
		nameUnflushed(c, "t", &f)
		if (len(f.Cures) == 0) != (x.want == "") || x.want != "" && !strings.Contains(f.Cures[0].What, x.want) {
			t.Errorf("%+v: %+v", x, f.Cures)
		}
	}
}
