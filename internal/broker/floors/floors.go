// Package floors publishes a broker's cleanup defaults, and stores the retention floors of the protected topics that it
// leads. It also ends the floors that removed settings leave. Package policy decides them.
package floors

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/clock"
	"weir/internal/base/wake"
	"weir/internal/config"
	"weir/internal/metadata/image"
	"weir/internal/metadata/policy"
	"weir/internal/protocol/uuid"
)

const (
	floorsPerRequest = 500
	requestTimeout   = 10 * time.Second
	retryInterval    = 500 * time.Millisecond
)

// Controller reaches the active controller.
type Controller interface {
	Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error)
}

// Options configures a Recorder.
type Options struct {
	NodeID     int32
	Static     *config.Static
	Controller Controller
	Clock      clock.Clock
	Logger     *slog.Logger

	// These are for RunExpiry.
	DeletionTime    func() time.Time
	ListShortTopics func() []string // those with a replica on a disk that is short of space
	ExpiryInterval  time.Duration
}

// Recorder follows the metadata, and stores the floors that are missing or too low.
type Recorder struct {
	o          Options
	wake       chan struct{}
	wakeExpiry chan struct{}

	mu      sync.Mutex
	image   *image.Image
	pending map[uuid.UUID]bool // the topics to check
}

// New returns a Recorder, which must see every image.
func New(o Options) *Recorder {
	return &Recorder{
		o: o, wake: make(chan struct{}, 1), wakeExpiry: make(chan struct{}, 1), pending: map[uuid.UUID]bool{},
	}
}

// Apply notes the topics whose protection, leaders or settings have changed.
func (r *Recorder) Apply(img *image.Image, d *image.Delta) {
	r.mu.Lock()
	r.image = img
	r.mu.Unlock()
	if img.Protections().Len() == 0 {
		return
	}
	if hasFormer(img) {
		wake.Signal(r.wakeExpiry)
	}
	isOwn := func(res image.Resource) bool {
		return res.Type == image.ResourceBroker && (res.Name == "" || res.Name == r.nodeName())
	}
	isPublication := slices.ContainsFunc(d.ChangedProtections(), policy.IsDefaultsKey)
	if isPublication || slices.ContainsFunc(d.ChangedConfigs(), isOwn) {
		r.addPending(slices.Collect(img.Topics()))
		return
	}
	topics := policy.ListAffected(img, d)
	for _, id := range slices.Concat(d.ChangedTopics(), d.ChangedMirrorTopics()) {
		if t, found := img.TopicByID(id); found {
			topics = append(topics, t)
		}
	}
	for _, res := range d.ChangedConfigs() {
		if t, found := img.Topic(res.Name); found && res.Type == image.ResourceTopic {
			topics = append(topics, t)
		}
	}
	topics = slices.DeleteFunc(topics, func(t *image.Topic) bool { return policy.Explain(img, t.Name) == "" })
	if len(topics) > 0 {
		r.addPending(topics)
	}
}

func (r *Recorder) nodeName() string { return strconv.Itoa(int(r.o.NodeID)) }

func (r *Recorder) addPending(topics []*image.Topic) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, t := range topics {
		r.pending[t.ID] = true
	}
	wake.Signal(r.wake)
}

func (r *Recorder) takePending() (*image.Image, []*image.Topic) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var topics []*image.Topic
	for id := range r.pending {
		if t, found := r.image.TopicByID(id); found {
			topics = append(topics, t)
		}
	}
	r.pending = map[uuid.UUID]bool{}
	return r.image, topics
}

// Run stores floors until ctx ends. The broker must have caught up with the metadata.
func (r *Recorder) Run(ctx context.Context) {
	failing := false
	for ctx.Err() == nil && clock.Wait(ctx, r.o.Clock, r.wake) {
		img, topics := r.takePending()
		err := r.record(ctx, img, topics)
		if err != nil && !failing && ctx.Err() == nil {
			r.o.Logger.Warn("cannot store the retention floors of protected topics; retrying", "err", err)
		}
		failing = err != nil
		if failing {
			r.addPending(topics)
			clock.Sleep(ctx, r.o.Clock, retryInterval)
		}
	}
}

func (r *Recorder) record(ctx context.Context, img *image.Image, topics []*image.Topic) error {
	cluster, own := img.Configs(image.ResourceBroker, ""), img.Configs(image.ResourceBroker, r.nodeName())
	planned := policy.PlanFloors(img, r.o.NodeID, config.NewEffective(r.o.Static, cluster, own), topics)
	var edits []kmsg.IncrementalAlterConfigsRequestResourceConfig
	for _, key := range slices.Sorted(maps.Keys(planned)) {
		edits = append(edits, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: new(planned[key])})
	}
	for chunk := range slices.Chunk(edits, floorsPerRequest) {
		if err := r.send(ctx, chunk); err != nil {
			return err
		}
	}
	return nil
}

func (r *Recorder) send(ctx context.Context, edits []kmsg.IncrementalAlterConfigsRequestResourceConfig) error {
	ctx, cancel := clock.WithTimeout(ctx, r.o.Clock, requestTimeout)
	defer cancel()
	res, err := r.o.Controller.Do(ctx, &kmsg.IncrementalAlterConfigsRequest{
		Version: 1,
		Resources: []kmsg.IncrementalAlterConfigsRequestResource{
			{ResourceType: kmsg.ConfigResourceTypeBroker, Configs: edits},
		},
	})
	if err != nil {
		return err
	}
	altered, ok := res.(*kmsg.IncrementalAlterConfigsResponse)
	if !ok || len(altered.Resources) != 1 {
		return errors.New("the controller's response is incomplete")
	}
	return kerr.ErrorForCode(altered.Resources[0].ErrorCode)
}
