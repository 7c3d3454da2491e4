package quorum

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/loggers"
	"weir/internal/common/base/meaning"
	"weir/internal/node/metadata/kraft"
	"weir/internal/node/network/peer"
)

// Two controllers that were both formatted with --standalone, or both recovered with recover-quorum, lead two clusters with one
// id. Neither is a voter of the other, so the consensus never brings them together. The leader therefore asks the controllers
// that it knows of and that are not its voters whether they lead. Neither side can tell which of them is wanted, so both run on.

// twinRounds in a row prove a second cluster: a deposed leader of this one resigns within 1.5 fetch timeouts, and rounds are
// two apart.
const twinRounds = 2

// twinWarningInterval is how often the warning is repeated.
const twinWarningInterval = time.Minute

// twin is another leader with our cluster id, as seen by our leader in one epoch.
type twin struct {
	address string
	leader  kraft.LeaderAndEpoch
	own     kraft.LeaderAndEpoch
}

// watchTwins looks for a second cluster with this one's id until ctx ends.
func (n *Node) watchTwins(ctx context.Context, fetchTimeout time.Duration) {
	var rounds map[twin]int
	warnings := loggers.NewLimiter(1, 1/twinWarningInterval.Seconds())
	for clock.Sleep(ctx, n.o.Clock, fetchTimeout); ctx.Err() == nil; clock.Sleep(ctx, n.o.Clock, 2*fetchTimeout) {
		seen := map[twin]int{}
		var proven []string
		for _, t := range n.findTwins(ctx) {
			if seen[t] = rounds[t] + 1; seen[t] >= twinRounds {
				proven = append(proven, fmt.Sprintf("node %d at %s", t.leader.ID, t.address))
			}
		}
		rounds = seen
		if len(proven) == 0 {
			n.twins.Store(nil)
			continue
		}
		text := fmt.Sprintf("Besides node %d, %s "+meaning.TextSecondQuorum+" with cluster id %s.",
			n.o.NodeID, strings.Join(proven, " and "), n.o.Transport.o.ClusterID)
		if _, due := warnings.Admit(n.o.Clock.Now()); n.twins.Swap(&text) == nil || due {
			n.o.Logger.Error("two clusters have the same id; stop the nodes of the unwanted one "+
				`(docs/operate/recovery.md, "Two metadata histories")`, "cluster", n.o.Transport.o.ClusterID, "otherLeaders", proven)
		}
	}
}

// findTwins returns the other leaders that respond now; none unless this node leads.
func (n *Node) findTwins(ctx context.Context) (found []twin) {
	own := n.o.Log.Leader()
	if own.ID != n.o.NodeID {
		return nil
	}
	for _, addr := range n.outsiders() {
		// Our own id and epoch are this node under another name.
		if leader, ok := n.o.Transport.leaderAt(ctx, addr); ok && leader != own {
			found = append(found, twin{addr, leader, own})
		}
	}
	if n.o.Log.Leader() != own {
		return nil
	}
	return found
}

// outsiders lists the addresses of bootstrap servers and registered controllers that are not those of our voters.
func (n *Node) outsiders() []string {
	all := slices.Clone(n.o.Transport.o.Bootstrap)
	set, _ := n.o.Log.Voters()
	for c := range n.images.Image().Controllers() {
		_, voter := set.Get(c.ID)
		if e, ok := c.Endpoint(n.o.Book.listener); ok && !voter && routable(e.Host) {
			all = append(all, address(e.Host, e.Port))
		}
	}
	for _, v := range set.Voters() {
		known := n.o.Book.Addresses(v.ID)
		all = slices.DeleteFunc(all, func(addr string) bool { return slices.Contains(known, addr) })
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// leaderAt reports whether the controller at an address leads a quorum with our cluster id. It sends fetches without a replica
// id, which change nothing there: the first learns the epoch, and only its leader accepts the second.
func (t *Transport) leaderAt(ctx context.Context, addr string) (kraft.LeaderAndEpoch, bool) {
	c := peer.New(peer.Options{
		Node: kraft.None, ClientID: fmt.Sprintf("raft-client-%d", t.o.NodeID), Dial: t.o.Dial, DialTimeout: t.o.RequestTimeout,
		Addresses: func() []string { return []string{addr} }, Clock: t.o.Clock, Logger: t.o.Logger, Security: t.o.Security,
		Cluster: t.o.ClusterID,
	})
	defer c.Close()
	ctx, cancel := clock.WithTimeout(ctx, t.o.Clock, t.o.RequestTimeout)
	defer cancel()
	var r kraft.FetchResponse
	for range 2 {
		body, _, err := t.exchange(ctx, c, kraft.FetchRequest{Replica: kraft.Replica{ID: kraft.None}, Epoch: r.Leader.Epoch, MaxBytes: 1})
		if err != nil {
			t.o.Logger.Debug("no response from a controller that is not a voter", "address", addr, "err", err)
			return kraft.LeaderAndEpoch{}, false
		}
		r, _ = body.(kraft.FetchResponse)
	}
	return r.Leader, r.Code == kraft.OK
}

// reportTwins names a second cluster in the message of a successful DescribeQuorum response, which is otherwise empty.
func (n *Node) reportTwins(res *kmsg.DescribeQuorumResponse) *kmsg.DescribeQuorumResponse {
	if text := n.twins.Load(); text != nil {
		res.ErrorMessage = text
	}
	return res
}
