package doctor

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/uuid"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
)

const unreadWithoutQuorum = "partitions, settings, transactions and groups: without a quorum, what brokers know is out of date"

// surveyQuorum asks several brokers at once and takes the first response that names a leader. One broker alone may have frozen
// or lost its connection to the controllers.
func (r *reader) surveyQuorum(ctx context.Context) error {
	const maxAsked = 3
	living := r.Living()
	if len(living) == 0 {
		return r.quorum(ctx)
	}
	var addresses []string
	for _, id := range living[:min(len(living), maxAsked)] {
		addresses = append(addresses, r.EnsureBroker(id).Address)
	}
	failures := make(chan error, maxAsked)
	resp, _, err := client.FirstSuccess(ctx, addresses, 0, func(ctx context.Context, address string) (*kmsg.DescribeQuorumResponse, error) {
		resp, err := describeQuorumAt(ctx, r.Client, address)
		failures <- err
		return resp, err
	})
	for err != nil && len(failures) > 0 {
		if other := <-failures; rankFailure(other) > rankFailure(err) {
			err = other
		}
	}
	return r.setQuorum(resp, err)
}

// rankFailure is higher for an error that says more about the cluster as a whole.
func rankFailure(err error) int {
	switch {
	case errors.Is(err, kerr.ClusterAuthorizationFailed): // a timeout at another broker is then no sign of a lost quorum
		return 2
	case errors.Is(err, errNoLeader):
		return 1
	}
	return 0
}

// confirmQuorum notices a quorum that was lost during the examination, or just before it: a leader takes seconds to give up.
func (r *reader) confirmQuorum(ctx context.Context) error {
	if len(r.Quorum.Voters) == 0 { // other findings say so
		return nil
	}
	later := r.copyBrokers()
	err := later.surveyQuorum(ctx)
	if later.Quorum.Lost {
		r.Quorum, r.Unread = later.Quorum, append(r.Unread, unreadWithoutQuorum)
	}
	return err
}

// copyBrokers returns a reader for a later look at the same brokers.
func (r *reader) copyBrokers() *reader {
	return &reader{r.Client, &Cluster{Cluster: admin.Cluster{Brokers: slices.Clone(r.Brokers)}}}
}

// quorum asks one node what the leader of the controllers knows.
func (r *reader) quorum(ctx context.Context) error { return r.setQuorum(r.describeQuorum(ctx)) }

// describeQuorumAt uses a new connection. On the old one, a request that has timed out could still block this one.
func describeQuorumAt(ctx context.Context, c *client.Client, address string) (*kmsg.DescribeQuorumResponse, error) {
	c, err := c.OpenAt(address)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return (&reader{c, &Cluster{}}).describeQuorum(ctx)
}

var errNoLeader = errors.New("the controllers have no leader")

func (r *reader) describeQuorum(ctx context.Context) (*kmsg.DescribeQuorumResponse, error) {
	wait, cancel := context.WithTimeout(ctx, quorumTimeout)
	defer cancel()
	resp, err := client.SendTo[*kmsg.DescribeQuorumResponse](wait, r.Client, "describeMetadataQuorum", r.source(), client.QuorumRequest())
	if err == nil {
		_, err = client.QuorumState(resp)
	}
	if err != nil && ctx.Err() == nil && (wait.Err() != nil || meansNoLeader(err)) {
		return nil, errNoLeader
	}
	return resp, err
}

// setQuorum stores the result of describeQuorum. That there is no leader is a finding, not an error.
func (r *reader) setQuorum(resp *kmsg.DescribeQuorumResponse, err error) error {
	if errors.Is(err, errNoLeader) {
		r.Quorum = Quorum{Lost: true}
		return nil
	}
	if err != nil {
		return err
	}
	p, err := client.QuorumState(resp)
	if err != nil {
		return err
	}
	r.Quorum = Quorum{Leader: p.LeaderID, HighWatermark: p.HighWatermark, Twins: twinsIn(resp)}
	for _, v := range p.CurrentVoters {
		voter := Voter{ID: v.ReplicaID, End: v.LogEndOffset, Seen: stamp(v.LastFetchTimestamp), CaughtUp: stamp(v.LastCaughtUpTimestamp)}
		if id := uuid.UUID(v.ReplicaDirectoryID); !id.IsZero() {
			voter.Directory = id.String()
			for _, o := range p.Observers {
				if o.ReplicaID == v.ReplicaID && o.ReplicaDirectoryID != v.ReplicaDirectoryID && o.LastFetchTimestamp > v.LastFetchTimestamp {
					voter.Reformatted = true
				}
			}
		}
		r.Quorum.Voters = append(r.Quorum.Voters, voter)
	}
	newest := int64(0)
	for _, v := range p.CurrentVoters {
		newest = max(newest, v.LastFetchTimestamp)
	}
	for _, o := range p.Observers {
		if newest-o.LastFetchTimestamp < silent.Milliseconds() && !slices.Contains(r.Quorum.Observers, o.ReplicaID) {
			r.Quorum.Observers = append(r.Quorum.Observers, o.ReplicaID)
		}
	}
	for _, o := range slices.Concat(p.CurrentVoters, p.Observers) {
		if i := slices.IndexFunc(r.Brokers, func(b Broker) bool { return b.ID == o.ReplicaID }); i >= 0 {
			r.Brokers[i].Seen = stamp(o.LastFetchTimestamp)
		}
	}
	return nil
}

func meansNoLeader(err error) bool {
	return errors.Is(err, kerr.RequestTimedOut) || errors.Is(err, kerr.NotLeaderForPartition) ||
		errors.Is(err, kerr.NotController) || errors.Is(err, client.ErrNoActiveController)
}
