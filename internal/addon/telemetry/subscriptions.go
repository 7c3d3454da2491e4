package telemetry

import (
	"context"
	"encoding/binary"
	"hash/crc32"
	"log/slog"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"weir/internal/common/base/pattern"
	"weir/internal/common/config"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/api/clientmetrics"
	"weir/internal/node/metadata/image"
)

// maxInterval is the interval of a client without a subscription. As in Kafka, a subscription can only shorten it.
const maxInterval = 5 * time.Minute

// Label is one fact about a client, under the name that KIP-714 gives it.
type Label struct {
	Name  string
	Value string
}

// labelsOf returns a client's identity. Subscriptions can select by every label but the principal.
func labelsOf(c clientmetrics.Client) []Label {
	return []Label{
		{"client_instance_id", c.Instance.String()},
		{"client_id", c.ID},
		{"client_software_name", c.SoftwareName},
		{"client_software_version", c.SoftwareVersion},
		{"client_source_address", c.Source.Addr().Unmap().String()},
		{"client_source_port", strconv.Itoa(int(c.Source.Port()))},
		{"principal", c.Principal},
	}
}

type subscription struct {
	metrics  []string
	interval time.Duration
	match    map[string]*regexp.Regexp // by label
}

// subscriptions is one version of the cluster's subscriptions.
type subscriptions struct {
	version  uint64
	compiled func() []subscription // compiles on first use, so that applying metadata stays cheap
}

func newSubscriptions(version uint64, stored map[string]map[string]string, logger *slog.Logger) *subscriptions {
	return &subscriptions{version, sync.OnceValue(func() (all []subscription) {
		for name, values := range stored {
			s, err := compile(values)
			if err != nil { // Apache Kafka accepts regular expressions that Go does not
				logger.Warn("ignoring a client metrics subscription", "name", name, "err", err)
				continue
			}
			all = append(all, s)
		}
		return all
	})}
}

func compile(values map[string]string) (subscription, error) {
	parsed, err := config.ParseClientMetrics(values)
	if err != nil {
		return subscription{}, err
	}
	s := subscription{metrics: parsed.Metrics, interval: parsed.Interval, match: map[string]*regexp.Regexp{}}
	for label, text := range parsed.Match {
		if s.match[label], err = pattern.Compile(text); err != nil {
			return subscription{}, err
		}
	}
	return s, nil
}

// Apply takes the subscriptions from an image in which they changed. One goroutine calls it.
func (s *Service) Apply(img *image.Image, d *image.Delta) {
	if !slices.ContainsFunc(d.ChangedConfigs(), func(r image.Resource) bool { return r.Type == image.ResourceClientMetrics }) {
		return
	}
	stored := map[string]map[string]string{}
	for r, values := range img.ConfigResources() {
		if r.Type == image.ResourceClientMetrics {
			stored[r.Name] = values
		}
	}
	s.subscriptions.Store(newSubscriptions(s.subscriptions.Load().version+1, stored, s.o.Logger))
}

// terms are what all matching subscriptions together ask of a client.
type terms struct {
	id       int32
	interval time.Duration
}

// evaluate returns a client's terms and the prefixes of the metrics to push. It fails only when ctx ends.
func (s *subscriptions) evaluate(ctx context.Context, c clientmetrics.Client) (t terms, metrics []string, err error) {
	t.interval = maxInterval
	labels := labelsOf(c)
	for _, sub := range s.compiled() {
		excludes := func(l Label) bool { return sub.match[l.Name] != nil && !pattern.Match(ctx, sub.match[l.Name], l.Value) }
		if !slices.ContainsFunc(labels, excludes) {
			metrics, t.interval = append(metrics, sub.metrics...), min(t.interval, sub.interval)
		}
	}
	if slices.Contains(metrics, "*") {
		metrics = []string{"*"}
	}
	slices.Sort(metrics)
	metrics = slices.Compact(metrics)
	t.id = subscriptionID(c.Instance, metrics, t.interval)
	return t, metrics, ctx.Err()
}

// subscriptionID is the same on every broker, so that a client can push to any. It is the checksum that KIP-714 describes,
// and equals Apache Kafka's for up to one prefix.
func subscriptionID(instance uuid.UUID, metrics []string, interval time.Duration) int32 {
	text := "[" + strings.Join(metrics, ", ") + "]" + strconv.FormatInt(interval.Milliseconds(), 10)
	id := crc32.Checksum([]byte(text), crc32.MakeTable(crc32.Castagnoli))
	for word := range slices.Chunk(instance[:], 4) {
		id ^= binary.BigEndian.Uint32(word)
	}
	return int32(id)
}
