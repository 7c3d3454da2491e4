package quorum

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

const (
	autoJoinKey = "controller.quorum.auto.join.enable"
	// autoJoinTimeout bounds the requests for a warning, which must not hold up a removal.
	autoJoinTimeout = 2 * time.Second
	// runningWithin is how recently a controller that runs has fetched. It does so twice a second.
	runningWithin = 2 * time.Second
)

// warnOfAutoJoin warns if a controller that is about to be removed runs, and may make itself a voter again.
func warnOfAutoJoin(ctx context.Context, e *cli.Env, c *client.Client, id int32) {
	ctx, cancel := context.WithTimeout(ctx, autoJoinTimeout)
	defer cancel()
	_, state, err := ask(ctx, c)
	if err != nil || !isRunning(state, id) { // the removal reports such an error
		return
	}
	const advice = "it makes itself a voter again within seconds; stop it, and then repeat this command"
	switch readAutoJoin(ctx, c, id) {
	case "true":
		e.Errorf("warning: controller %d runs with %s=true, so %s", id, autoJoinKey, advice)
	case "":
		e.Hint("if controller %d still runs and has %s=true, %s", id, autoJoinKey, advice)
	}
}

// isRunning compares the leader's own timestamps, because this machine's clock may differ.
func isRunning(state partition, id int32) bool {
	var newest int64
	for _, v := range state.CurrentVoters {
		newest = max(newest, v.LastFetchTimestamp)
	}
	return slices.ContainsFunc(state.CurrentVoters, func(v member) bool {
		isRecent := newest-v.LastFetchTimestamp < runningWithin.Milliseconds()
		return v.ReplicaID == id && (id == state.LeaderID || isRecent)
	})
}

// readAutoJoin returns "" if the node cannot be asked. Through brokers, a dedicated controller never can.
func readAutoJoin(ctx context.Context, c *client.Client, id int32) string {
	reachable, err := c.NodeIDs(ctx, "describeCluster")
	if err != nil || !slices.Contains(reachable, id) {
		return ""
	}
	req := client.ConfigsRequest([]string{autoJoinKey}, client.BrokerResource(id))
	resp, err := client.SendWhole[*kmsg.DescribeConfigsResponse](ctx, c, "describeConfigs", id, req)
	if err != nil || len(resp.Resources) == 0 {
		return ""
	}
	return client.ValuesOf(resp.Resources[0])[autoJoinKey]
}
