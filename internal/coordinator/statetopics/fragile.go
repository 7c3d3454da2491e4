package statetopics

import (
	"encoding/json"
	"log/slog"
	"slices"

	"weir/internal/metadata/image"
)

// WarnOfFragile warns of internal topics that one dead broker takes away, in a cluster where that need not be.
func WarnOfFragile(img *image.Image, logger *slog.Logger) {
	for _, x := range internalTopics {
		if t, ok := img.Topic(x.name); ok {
			warnIfFragile(logger, img, t, x.factor)
		}
	}
}

// FragileOnCreation warns as soon as an internal topic is created with one replica.
type FragileOnCreation struct {
	logger  *slog.Logger
	running func() bool
	existed map[string]bool
}

// NewFragileOnCreation returns a subscriber that is silent while running is false, as when the broker replays the past.
func NewFragileOnCreation(logger *slog.Logger, running func() bool) FragileOnCreation {
	return FragileOnCreation{logger: logger, running: running, existed: map[string]bool{}}
}

// Apply implements the quorum's subscriber.
func (f FragileOnCreation) Apply(img *image.Image, _ *image.Delta) {
	for _, x := range internalTopics {
		t, exists := img.Topic(x.name)
		if exists && !f.existed[x.name] && f.running() {
			warnIfFragile(f.logger, img, t, x.factor)
		}
		f.existed[x.name] = exists
	}
}

func warnIfFragile(logger *slog.Logger, img *image.Image, t *image.Topic, factorKey string) {
	brokers := available(img)
	if len(brokers) < 2 {
		return
	}
	plan := cure(t, brokers)
	if len(plan.Partitions) == 0 {
		return
	}
	file, err := json.Marshal(plan)
	if err != nil {
		panic("BUG: " + err.Error()) // numbers and strings
	}
	logger.Warn("an internal topic has partitions with one replica: when its broker is down, the groups or transactions in them stop; "+
		"replicas are added automatically unless the controllers have "+factorKey+"=1 or weir.internal.topics.auto.raise=false; "+
		"by hand: kafka-reassign-partitions.sh --execute with this file",
		"topic", t.Name, "partitions", len(plan.Partitions), "file", string(file))
}

// available lists the brokers that replicas may be put on: those that run first.
func available(img *image.Image) []int32 {
	var active, others []int32
	for b := range img.Brokers() {
		if b.Active() {
			active = append(active, b.ID)
		} else {
			others = append(others, b.ID)
		}
	}
	return append(active, others...)
}

// reassignment is a file of kafka-reassign-partitions.sh.
type reassignment struct {
	Version    int     `json:"version"`
	Partitions []moved `json:"partitions"`
}

type moved struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Replicas  []int32 `json:"replicas"`
}

// cure gives every partition of a topic that has one replica up to three, spread over the brokers.
func cure(t *image.Topic, brokers []int32) reassignment {
	plan := reassignment{Version: 1}
	for id, p := range t.Partitions() {
		if len(p.Replicas) != 1 {
			continue
		}
		m := moved{t.Name, id, slices.Clone(p.Replicas)}
		for i := 0; i < len(brokers) && len(m.Replicas) < 3; i++ {
			if b := brokers[(int(id)+i)%len(brokers)]; !slices.Contains(m.Replicas, b) {
				m.Replicas = append(m.Replicas, b)
			}
		}
		plan.Partitions = append(plan.Partitions, m)
	}
	return plan
}
