package quorum

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"strings"
	"sync"
	"unique"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/limit"
	"weir/internal/common/config"
	"weir/internal/node/metadata/controller"
	"weir/internal/node/metadata/footprint"
	"weir/internal/node/metadata/image"
)

const (
	reportedCreators = 10
	maxNameBytes     = 200 // of a user or a client id
)

// PartitionLimit shows this node's limit on the memory that topics take, which the active controller enforces. It also
// remembers which of the node's clients have created the existing topics. It is safe for concurrent use.
type PartitionLimit struct {
	Limit *limit.Limit
	// Features announce the limit in the node's registrations.
	Features []image.FeatureRange

	nodeID   int32
	mu       sync.Mutex
	creators map[string]unique.Handle[limit.Client] // by topic
}

// NewPartitionLimit registers the limit on a node whose heap may have that many bytes.
func NewPartitionLimit(set *limit.Set, s *config.Static, nodeID int32, heap int64) *PartitionLimit {
	return &PartitionLimit{
		Limit: set.Register(limit.Spec{
			Name: footprint.LimitName, Setting: footprint.Key, Effect: "new topics and partitions are refused",
		}),
		// The last eighth is for requests and garbage.
		Features: footprint.ListFeatures(cmp.Or(s.Long(footprint.Key), heap/8*7)),
		nodeID:   nodeID,
		creators: map[string]unique.Handle[limit.Client]{},
	}
}

// Apply takes the use and the limit from each new image.
func (l *PartitionLimit) Apply(img *image.Image, d *image.Delta) {
	own := footprint.Measure(img, l.nodeID)
	l.Limit.SetUsed(own.Used)
	l.Limit.SetMax(own.Max)
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, t := range d.DeletedTopics() {
		delete(l.creators, t.Name)
	}
	for _, t := range d.RemovedTopics() {
		delete(l.creators, t.Name)
	}
}

// CheckAutomatic refuses to create a topic automatically near the limit, so that a loop leaves memory for deliberate
// creations. The broker has to decide, because both kinds reach the controller as the same request.
func (l *PartitionLimit) CheckAutomatic(
	img *image.Image, voters []int32, from Origin, topic kmsg.CreateTopicsRequestTopic,
) error {
	if controller.IsInternal(topic.Topic) {
		return nil
	}
	n, isFull := footprint.FindNearlyFull(img, voters, max(int(topic.ReplicationFactor), 1))
	if !isFull {
		return nil
	}
	l.Limit.Report(from.describe().String())
	return fmt.Errorf("topics take %d %% of %s on %s, and none is created automatically from %d %%; run weir doctor",
		n.PercentUsed(), footprint.Key, n, footprint.FullPercent)
}

// recordCreator notes the topics that the client of ctx has created or grown. l may be nil.
func (l *PartitionLimit) recordCreator(ctx context.Context, req kmsg.Request, res kmsg.Response) {
	from, isForClient := originOf(ctx)
	topics := listGrownTopics(req, res)
	if l == nil || !isForClient || len(topics) == 0 {
		return
	}
	client := unique.Make(from.describe())
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, name := range topics {
		l.creators[strings.Clone(name)] = client
	}
}

func listGrownTopics(req kmsg.Request, res kmsg.Response) (topics []string) {
	switch q := req.(type) {
	case *kmsg.CreateTopicsRequest:
		for _, t := range res.(*kmsg.CreateTopicsResponse).Topics {
			if t.ErrorCode == 0 && !q.ValidateOnly {
				topics = append(topics, t.Topic)
			}
		}
	case *kmsg.CreatePartitionsRequest:
		for _, t := range res.(*kmsg.CreatePartitionsResponse).Topics {
			if t.ErrorCode == 0 && !q.ValidateOnly {
				topics = append(topics, t.Topic)
			}
		}
	}
	return topics
}

// describe returns the client with names of a bounded length.
func (o Origin) describe() limit.Client {
	shorten := func(name string) string { return name[:min(len(name), maxNameBytes)] }
	client := limit.Client{Principal: shorten(o.Principal.String())}
	if address, ok := netip.AddrFromSlice(o.Host); ok {
		client.Address = address.Unmap().String()
	}
	if o.ClientID != nil {
		client.ID = shorten(*o.ClientID)
	}
	return client
}

// Report returns the use of all nodes, and this node's largest creators.
func (l *PartitionLimit) Report(img *image.Image, voters []int32) footprint.Report {
	return footprint.Report{
		Nodes:    footprint.ListLimited(img, voters),
		Creators: footprint.RankCreators(l.listCreators(img), reportedCreators),
	}
}

// listCreators returns a row for each topic whose creator is known.
func (l *PartitionLimit) listCreators(img *image.Image) (rows []footprint.Creator) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for name, handle := range l.creators {
		if t, exists := img.Topic(name); exists {
			c := handle.Value()
			rows = append(rows, footprint.Creator{
				User: c.Principal, Address: c.Address, ClientID: c.ID, Topics: 1, Partitions: t.NumPartitions(),
			})
		}
	}
	return rows
}
