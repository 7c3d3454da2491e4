package connect

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/console/web"
)

// clusterMaxAge is how long pages rely on a check of Connect's cluster. A change always checks again.
const clusterMaxAge = 30 * time.Second

// checkView returns an error unless the viewer may see these workers' connectors.
func (p pages) checkView(r *web.Request) error {
	if err := r.Enforce(viewRight()); err != nil {
		return err
	}
	check := func(ctx context.Context, kafka *client.Client) (struct{}, error) {
		return struct{}{}, p.client.checkCluster(ctx, p.client.reads, kafka)
	}
	_, err := web.Cached(r, "connect.cluster", clusterMaxAge, check)
	return addDetail(r, err)
}

// checkCluster returns an error unless the address leads to a worker of the cluster whose rights the console applies.
func (c *Client) checkCluster(ctx context.Context, slots chan struct{}, kafka *client.Client) error {
	theirs, err := c.readClusterID(ctx, slots)
	if err != nil {
		return err
	}
	ours, err := kafka.Cluster(ctx, "describeCluster", false)
	if err != nil {
		return err
	}
	if theirs != ours.ClusterID {
		return &failure{
			text: "These Connect workers belong to another Kafka cluster, so your rights here do not apply to them. " +
				"Use a console for that cluster, or correct this console's address for Connect.",
			detail: fmt.Sprintf("the workers report the cluster id %.100q instead of %q", theirs, ours.ClusterID),
		}
	}
	return nil
}

func (c *Client) readClusterID(ctx context.Context, slots chan struct{}) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	body, err := c.send(ctx, slots, http.MethodGet, "/")
	if err != nil {
		return "", err
	}
	var worker struct {
		ClusterID string `json:"kafka_cluster_id"`
	}
	if err := json.Unmarshal(body, &worker); err != nil || worker.ClusterID == "" {
		return "", &failure{
			text:   "The console's address for Connect does not lead to a worker's REST API. Check its port and path.",
			detail: fmt.Sprintf("the response from %s/ has no kafka_cluster_id", c.address),
		}
	}
	return worker.ClusterID, nil
}
