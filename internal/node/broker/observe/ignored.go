package observe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/config"
	"weir/internal/common/config/inforce"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/kraft"
)

// LineReporter warns of the lines in a node's file that are not in force. A broker also speaks for a dedicated active controller,
// which cannot see the brokers' settings.
type LineReporter struct {
	Logger         *slog.Logger
	Static         *config.Static
	Node           *config.Node
	ReadController func(context.Context, int32) (inforce.Node, error)

	asked      kraft.LeaderAndEpoch // a controller that restarts with another file leads in another epoch
	retryIn    int                  // calls of Check
	controller *inforce.Node
	stored     []map[string]string // the inputs of the last comparison
	previous   map[string]bool
}

// Check logs each ignored line once, for as long as the same value wins over it.
func (r *LineReporter) Check(ctx context.Context, img *image.Image, leader kraft.LeaderAndEpoch) {
	if r.refreshController(ctx, leader) {
		r.stored = nil
	}
	r.Compare(img)
}

// Compare is Check without a request to the controller.
func (r *LineReporter) Compare(img *image.Image) {
	id := r.Node.NodeID
	cluster, own := img.Configs(image.ResourceBroker, ""), img.Configs(image.ResourceBroker, strconv.Itoa(int(id)))
	topics := inforce.ReadTopics(func(name string) (partitions int, configs map[string]string) {
		if t, exists := img.Topic(name); exists {
			partitions = t.NumPartitions()
		}
		return partitions, img.Configs(image.ResourceTopic, name)
	})
	stored := []map[string]string{cluster, own, topics}
	if slices.EqualFunc(stored, r.stored, maps.Equal) {
		return
	}
	nodes := []inforce.Node{inforce.Describe(id, config.NewEffective(r.Static.Written(), cluster, own))}
	nodes[0].Values[inforce.Topic] = topics
	if r.controller != nil {
		r.controller.Values[inforce.Topic] = topics
		r.controller.Values[inforce.StoredForCluster] = nodes[0].Values[inforce.StoredForCluster] // its response may be old
		nodes = append(nodes, *r.controller)
	}
	current := map[string]bool{}
	for _, x := range inforce.FindIgnored(nodes) {
		text := fmt.Sprintf("%s is not in force: %s. Remove the line, or apply it: %s",
			x.Line, x.Reason(), cmp.Or(strings.Join(x.Commands(), " && "), x.Edit()))
		switch {
		case x.Nodes[0] == id:
			text = r.Static.Written().Annotate(x.Line.Name, text)
		case x.Role != "":
			text = "the active controller's file: " + text
		default: // the controller logs that itself
			continue
		}
		if current[text] = true; !r.previous[text] {
			r.Logger.Warn(text)
		}
	}
	r.stored, r.previous = stored, current
}

// refreshController reads the settings of a new active controller, and reports whether it has.
func (r *LineReporter) refreshController(ctx context.Context, leader kraft.LeaderAndEpoch) bool {
	const checksPerRetry = 12
	if r.retryIn--; r.Node.Controller || leader == r.asked && r.retryIn != 0 {
		return false
	}
	r.asked = leader
	n, err := r.ReadController(ctx, leader.ID)
	if err == nil {
		r.controller = &n
	} else if !errors.Is(err, kerr.ClusterAuthorizationFailed) { // each denial is logged by the controller
		r.retryIn = checksPerRetry
	}
	return err == nil
}
