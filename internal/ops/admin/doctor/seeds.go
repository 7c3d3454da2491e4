package doctor

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/escape"
	"weir/internal/ops/admin/client"
)

// findOtherClusters asks the bootstrap servers that no known broker advertises which cluster they belong to.
func (r *reader) findOtherClusters(ctx context.Context) {
	seeds := r.Seeds()
	if len(seeds) < 2 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	described := make([]*kmsg.DescribeClusterResponse, len(seeds))
	var wg sync.WaitGroup
	for i, seed := range seeds {
		if !slices.ContainsFunc(r.Brokers, func(b Broker) bool { return b.Address == seed }) {
			wg.Go(func() { described[i] = r.describeSeed(ctx, seed) })
		}
	}
	wg.Wait()
	for _, resp := range described {
		if resp != nil {
			r.addOtherCluster(resp)
		}
	}
}

// describeSeed returns nil for a server that does not respond, because clients skip such a one too.
func (r *reader) describeSeed(ctx context.Context, seed string) *kmsg.DescribeClusterResponse {
	c, err := r.OpenAt(seed)
	if err != nil {
		return nil
	}
	defer c.Close()
	req := &kmsg.DescribeClusterRequest{EndpointType: 1, IncludeFencedBrokers: true}
	resp, err := req.RequestWith(ctx, client.Library(c).SeedBrokers()[0])
	if err != nil {
		return nil
	}
	return resp
}

// addOtherCluster ignores this cluster under another address: it has the same id, and a broker in common.
func (c *Cluster) addOtherCluster(resp *kmsg.DescribeClusterResponse) {
	var ids []int32
	for _, b := range resp.Brokers {
		ids = append(ids, b.NodeID)
	}
	overlaps := slices.ContainsFunc(c.Brokers, func(b Broker) bool { return slices.Contains(ids, b.ID) })
	if len(ids) == 0 || len(c.Brokers) == 0 || resp.ClusterID == c.ID && overlaps {
		return
	}
	slices.Sort(ids)
	if other := nameCluster(resp.ClusterID, ids); !slices.Contains(c.OtherClusters, other) {
		c.OtherClusters = append(c.OtherClusters, other)
	}
}

func nameCluster(id string, brokers []int32) string {
	return fmt.Sprintf("%s with brokers %v", escape.Text(id), brokers)
}

func separateClusters(c *Cluster) []Finding {
	all := append([]string{nameCluster(c.ID, c.Living())}, c.OtherClusters...)
	return []Finding{{
		Severity: Broken, Title: fmt.Sprintf("the bootstrap servers belong to %d separate clusters", len(all)),
		Why: "they are " + some(all) + "; clients see other topics at each of them",
		Cures: []Cure{
			{What: "if the clusters are meant to be separate, list the servers of only one"},
			{
				What: "or, if several nodes were formatted with --standalone, keep one and let the others join it: " +
					`docs/operate/recovery.md, "Two metadata histories"`,
				Cost: "what was written only to the others has to be copied first",
			},
		},
	}}
}
