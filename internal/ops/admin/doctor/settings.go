package doctor

import (
	"fmt"
	"slices"
	"strconv"

	"weir/internal/addon/tier"
	"weir/internal/common/config"
	"weir/internal/ops/cli"
)

// Setting is the value of a key.
type Setting struct {
	Value   string
	InFile  bool // it comes from server.properties
	OfTopic bool // the topic has a value of its own
}

// Settings are the keys of a broker or a topic that the checks need.
type Settings map[string]Setting

func (s Settings) number(key string) (int64, bool) {
	n, err := strconv.ParseInt(s[key].Value, 10, 64)
	return n, err == nil
}

// isWeir reports whether a broker knows a key that Apache Kafka omits or hides.
func (s Settings) isWeir() bool { return s[config.KeyFastDetection].Value != "" }

const (
	maxRequestKey = "socket.request.max.bytes"
	uncleanKey    = "unclean.leader.election.enable"
	autoRaiseKey  = "weir.internal.topics.auto.raise"
)

// slowingKeys turn a part of fast failure detection off by being in the file.
var slowingKeys = []string{"broker.session.timeout.ms", "broker.heartbeat.interval.ms", "controller.quorum.fetch.timeout.ms", "replica.lag.time.max.ms"}

// factorKeys name the replication factor of each internal topic.
var factorKeys = map[string]string{
	offsetsTopic:          "offsets.topic.replication.factor",
	"__transaction_state": "transaction.state.log.replication.factor",
	shareStateTopic:       "share.coordinator.state.topic.replication.factor",
}

func brokerKeys() []string {
	keys := append([]string{config.KeyFastDetection, maxRequestKey, autoRaiseKey, "process.roles", tier.StoreKey}, slowingKeys...)
	keys = append(keys, rackKeys...)
	keys = append(keys, retentionCheckKey, autoJoinKey)
	for _, key := range factorKeys {
		keys = append(keys, key)
	}
	return keys
}

const maxDecompressedKey = "max.decompressed.message.bytes"

var topicKeys = []string{
	"min.insync.replicas", uncleanKey, timestampTypeKey, "message.timestamp.after.max.ms",
	maxBatchKey, maxDecompressedKey,
	config.TieredKey, localRetentionKey, copyDisabledKey, flushKey, "segment.bytes", "segment.ms",
	"min.compaction.lag.ms", "max.compaction.lag.ms", config.KeySync,
}

// slowFailover has nothing to say about a single broker, which has no other to fail over to.
func slowFailover(c *Cluster) []Finding {
	var brokers []int32
	var causes []string
	for _, b := range c.Brokers {
		s := c.Settings[b.ID]
		keys := slices.DeleteFunc(slices.Clone(slowingKeys), func(key string) bool { return !s[key].InFile })
		if !config.IsTrue(s[config.KeyFastDetection].Value) {
			keys = append(keys, config.KeyFastDetection)
		}
		if !s.isWeir() || len(keys) == 0 || len(c.Brokers) < 2 {
			continue
		}
		for i, key := range keys {
			keys[i] += "=" + s[key].Value
		}
		brokers, causes = append(brokers, b.ID), append(causes, fmt.Sprintf("broker %d has %s", b.ID, cli.Join(keys, " and ")))
	}
	if len(brokers) == 0 {
		return nil
	}
	return []Finding{{
		Severity: Advice, Title: "a setting has turned fast failover off on " + cli.Count(len(brokers), "broker"),
		Why: some(causes) + "; a timeout in the file counts even with its default value, " +
			"so a frozen or cut-off node can hold up its partitions for that long instead of about a second",
		Cures: []Cure{{What: "unless you want Apache Kafka's timing, remove these keys from server.properties on all nodes, and restart them one at a time"}},
	}}
}

// unreachableSizes reports topics that allow batches which no request can carry.
func unreachableSizes(c *Cluster) []Finding {
	var least int64
	var strictest int32
	for _, b := range c.Brokers {
		if n, ok := c.Settings[b.ID].number(maxRequestKey); ok && (least == 0 || n < least) {
			least, strictest = n, b.ID
		}
	}
	var topics, limits []string
	for _, t := range c.UsersFirst() {
		if n, _ := c.TopicSettings[t.Name].number(maxBatchKey); least > 0 && n > least && !t.Internal {
			topics, limits = append(topics, t.Name), append(limits, fmt.Sprintf("%s allows %d", t.Name, n))
		}
	}
	if len(topics) == 0 {
		return nil
	}
	return []Finding{{
		Severity: Advice, Title: maxBatchKey + " is above " + maxRequestKey + ": " + some(topics),
		Why: fmt.Sprintf("broker %d closes a connection at %d bytes in a request, and the producer retries without learning why; %s",
			strictest, least, some(limits)),
		Cures: []Cure{
			{What: "raise " + maxRequestKey + " on all brokers, and restart them"},
			{What: "or lower the topics' limit" + inParts(len(topics), maxCommands), Command: c.setTopics(topics, fmt.Sprintf("%s=%d", maxBatchKey, least))},
		},
	}}
}
