package broker

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/coordinator/statetopics"
	"weir/internal/node/metadata/image"
)

func TestNoSettingDeletesTheStateOfCoordinators(t *testing.T) {
	for name, settings := range map[string]func(topic string) []records.Metadata{
		"created by hand": func(string) []records.Metadata { return nil },
		"size on the topic": func(topic string) []records.Metadata {
			return []records.Metadata{
				setting(image.ResourceTopic, topic, "cleanup.policy", new("compact,delete")), setting(image.ResourceTopic, topic, "retention.ms", new("-1")),
				setting(image.ResourceTopic, topic, "retention.bytes", new("1")),
			}
		},
		"size on the cluster": func(topic string) []records.Metadata {
			return []records.Metadata{
				setting(image.ResourceTopic, topic, "retention.ms", new("-1")), setting(image.ResourceBroker, "", "log.retention.bytes", new("1")),
			}
		},
		"override removed": func(topic string) []records.Metadata {
			return []records.Metadata{
				setting(image.ResourceTopic, topic, "cleanup.policy", new("compact")), setting(image.ResourceBroker, "1", "log.retention.ms", new("1")),
				setting(image.ResourceTopic, topic, "cleanup.policy", nil),
			}
		},
	} {
		for _, topic := range []string{"__consumer_offsets", "__transaction_state", "__share_group_state", "__remote_log_metadata", "ordinary"} {
			n := newNode(t, begin)
			r := n.topic(topic, nil)
			for _, s := range settings(topic) {
				n.replay(s)
			}
			n.put(r, message{key: "k"})
			n.roll(r)
			n.put(r, message{key: "k"})
			n.replicas.Retain(begin.Add(30 * 24 * time.Hour))
			if deleted := r.Log().LogStart() > 0; deleted != (topic == "ordinary") {
				t.Errorf("%s, %s: the log starts at %d", name, topic, r.Log().LogStart())
			}
			if (topic == "__share_group_state" || topic == "__remote_log_metadata") && r.Log().Config().Compacts() {
				t.Errorf("%s: %s is compacted", name, topic)
			}
		}
	}
}

func TestPartitionsAddedToAnInternalTopicAreReported(t *testing.T) {
	var text bytes.Buffer
	watch := statetopics.Watch{Logger: slog.New(slog.NewTextHandler(&text, nil)), Running: func() bool { return true }}
	id, img := uuid.UUID{15: 1}, image.New()
	recs := append(topicRecords(id, "__consumer_offsets", dirA, 2, []int32{1}), &records.RemoveTopicRecord{TopicID: id})
	for _, c := range []struct {
		recs []records.Metadata
		want string
	}{{recs[:2], ""}, {nil, ""}, {recs[2:3], "before=1 now=2"}, {recs[3:], "was deleted"}} {
		d := image.NewDelta(img)
		for _, r := range c.recs {
			if err := d.Replay(records.Versioned{Record: r}); err != nil {
				t.Fatal(err)
			}
		}
		text.Reset()
		img = d.Apply(image.Provenance{})
		watch.Apply(img, d)
		if got := text.String(); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("logged %q, want %q", got, c.want)
		}
	}
}
