package statetopics

import (
	"log/slog"

	"weir/internal/node/metadata/image"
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
	brokers, alone := 0, 0
	for range img.Brokers() {
		brokers++
	}
	for _, p := range t.Partitions() {
		if len(p.Replicas) == 1 {
			alone++
		}
	}
	if brokers < 2 || alone == 0 {
		return
	}
	logger.Warn("an internal topic has partitions with one replica, which stop if their broker does",
		"topic", t.Name, "partitions", alone,
		"hint", "the controller adds replicas by itself, unless it has "+factorKey+"=1 or "+
			"weir.internal.topics.auto.raise=false; in that case, weir doctor prints the command that adds them")
}
