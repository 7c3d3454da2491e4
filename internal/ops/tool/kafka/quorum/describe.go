package quorum

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/uuid"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

func describe(p *cli.Parsed) (func(context.Context, *cli.Env, *client.Client) error, error) {
	switch {
	case p.Has("status") && p.Has("replication"):
		return nil, cli.Failf("Only one of --status or --replication should be specified with describe sub-command")
	case p.Has("status") && p.Has("human-readable"):
		return nil, cli.Failf("The option --human-readable is only supported along with --replication")
	case !p.Has("status") && !p.Has("replication"):
		return nil, cli.Failf("One of --status or --replication must be specified with describe sub-command")
	case p.Has("replication"):
		return func(ctx context.Context, e *cli.Env, c *client.Client) error { return replication(ctx, e, c, p) }, nil
	}
	return func(ctx context.Context, e *cli.Env, c *client.Client) error { return status(ctx, e, c, p) }, nil
}

type (
	partition = kmsg.DescribeQuorumResponseTopicPartition
	member    = kmsg.DescribeQuorumResponseTopicPartitionReplicaState
)

func ask(ctx context.Context, c *client.Client) (*kmsg.DescribeQuorumResponse, partition, error) {
	resp, err := client.Send[*kmsg.DescribeQuorumResponse](ctx, c, "describeMetadataQuorum", client.QuorumRequest())
	if err != nil {
		return nil, partition{}, err
	}
	p, err := client.QuorumState(resp)
	return resp, p, err
}

func status(ctx context.Context, e *cli.Env, c *client.Client, flags *cli.Parsed) error {
	cluster, err := c.Cluster(ctx, "describeCluster", false)
	if err != nil {
		return err
	}
	resp, p, err := ask(ctx, c)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(p.CurrentVoters, func(m member) bool { return m.ReplicaID == p.LeaderID })
	if i < 0 {
		return cli.Failf("The leader %d of the quorum is not among its voters", p.LeaderID)
	}
	leader := p.CurrentVoters[i]
	last := slices.MinFunc(p.CurrentVoters, func(a, b member) int { return int(a.LogEndOffset - b.LogEndOffset) })
	behind := int64(-1)
	switch {
	case last.ReplicaID == leader.ReplicaID:
		behind = 0
	case leader.LastCaughtUpTimestamp >= 0 && last.LastCaughtUpTimestamp >= 0:
		behind = leader.LastCaughtUpTimestamp - last.LastCaughtUpTimestamp
	}
	t := cli.Table{Columns: []string{
		"clusterId", "leaderId", "leaderEpoch", "highWatermark", "maxFollowerLag", "maxFollowerLagTimeMs", "currentVoters", "currentObservers",
	}}
	t.Add(cluster.ClusterID, p.LeaderID, p.LeaderEpoch, p.HighWatermark, leader.LogEndOffset-last.LogEndOffset, behind,
		nodes(resp, p.CurrentVoters), nodes(resp, p.Observers))
	if flags.Output != "" {
		return e.Show(flags.Output, t)
	}
	for i, title := range titles(t) {
		value := t.Rows[0][i]
		if list, ok := value.([]node); ok {
			value = "[" + cli.Join(list, ", ") + "]"
		}
		e.Printf("%-24s%v\n", title+":", value)
	}
	return nil
}

// node is a voter or an observer.
type node struct {
	ID          int32    `json:"id"`
	DirectoryID string   `json:"directoryId,omitempty"`
	Endpoints   []string `json:"endpoints,omitempty"`
}

func (n node) String() string {
	text := fmt.Sprintf(`{"id": %d`, n.ID)
	if n.DirectoryID != "" {
		text += fmt.Sprintf(`, "directoryId": "%s"`, n.DirectoryID)
	}
	if n.Endpoints != nil {
		text += fmt.Sprintf(`, "endpoints": ["%s"]`, strings.Join(n.Endpoints, `", "`))
	}
	return text + "}"
}

func nodes(resp *kmsg.DescribeQuorumResponse, list []member) []node {
	out := make([]node, len(list))
	for i, m := range list {
		out[i].ID = m.ReplicaID
		if m.ReplicaDirectoryID != uuid.Zero {
			out[i].DirectoryID = uuid.UUID(m.ReplicaDirectoryID).String()
		}
		for _, n := range resp.Nodes {
			for _, l := range n.Listeners {
				if n.NodeID == m.ReplicaID {
					out[i].Endpoints = append(out[i].Endpoints, fmt.Sprintf("%s://%s:%d", l.Name, l.Host, l.Port))
				}
			}
		}
	}
	return out
}

func replication(ctx context.Context, e *cli.Env, c *client.Client, flags *cli.Parsed) error {
	_, p, err := ask(ctx, c)
	if err != nil {
		return err
	}
	var end int64
	for _, m := range p.CurrentVoters {
		if m.ReplicaID == p.LeaderID {
			end = m.LogEndOffset
		}
	}
	moment := func(ms int64) any {
		if ms < 0 || !flags.Has("human-readable") {
			return ms
		}
		return fmt.Sprintf("%d ms ago", time.Now().UnixMilli()-ms)
	}
	t := cli.Table{Columns: []string{"nodeId", "directoryId", "logEndOffset", "lag", "lastFetchTimestamp", "lastCaughtUpTimestamp", "status"}}
	add := func(list []member, status string, keep func(member) bool) {
		for _, m := range list {
			if keep(m) {
				t.Add(m.ReplicaID, uuid.UUID(m.ReplicaDirectoryID).String(), m.LogEndOffset,
					end-m.LogEndOffset, moment(m.LastFetchTimestamp), moment(m.LastCaughtUpTimestamp), status)
			}
		}
	}
	leads := func(m member) bool { return m.ReplicaID == p.LeaderID }
	add(p.CurrentVoters, "Leader", leads)
	add(p.CurrentVoters, "Follower", func(m member) bool { return !leads(m) })
	add(p.Observers, "Observer", func(member) bool { return true })
	return e.ShowOrTabulate(flags.Output, titles(t), t)
}

// titles are the names of the columns with a capital.
func titles(t cli.Table) []string {
	var out []string
	for _, c := range t.Columns {
		out = append(out, strings.ToUpper(c[:1])+c[1:])
	}
	return out
}
