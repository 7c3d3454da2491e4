package badapps

import (
	"encoding/json"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const loopConnections = 36

func loopOnMetadata(a *application) {
	wide := a.cluster.createTopic(a.T, "wide", 1000)
	a.loop(func(p *process, worker int) (kmsg.ThrottleResponse, error) {
		return ask[*kmsg.MetadataResponse](p, pickNode(worker), &kmsg.MetadataRequest{Version: 4})
	})
	a.operate("topic", "delete", wide.name, "--yes")
}

func loopOnCommits(a *application) {
	req := newCommit("eager", a.cluster.createTopic(a.T, "positions", 1))
	finder := a.newProcess(1)
	defer finder.close()
	node, err := finder.findCoordinator(groupKey, req.Group)
	must(a.T, err)
	a.loop(func(p *process, _ int) (kmsg.ThrottleResponse, error) {
		res, err := ask[*kmsg.OffsetCommitResponse](p, node, req)
		if err != nil {
			return nil, err
		}
		return res, kerr.ErrorForCode(res.Topics[0].Partitions[0].ErrorCode)
	})
}

func loopOnEmptyFetches(a *application) {
	quiet := a.cluster.createTopic(a.T, "quiet", nodeCount)
	a.loop(func(p *process, worker int) (kmsg.ThrottleResponse, error) {
		partition := worker % nodeCount
		res, err := ask[*kmsg.FetchResponse](p, quiet.leaders[partition], newFetch(quiet.name, partition, 0, 1<<20))
		if err != nil || res.ThrottleMillis > 0 { // a throttled fetch has no topics
			return res, err
		}
		return res, kerr.ErrorForCode(res.Topics[0].Partitions[0].ErrorCode)
	})
}

// loop repeats a request as fast as it can. The operator finds its client with weir top, and sets a quota.
func (a *application) loop(request func(p *process, worker int) (kmsg.ThrottleResponse, error)) {
	var responses atomic.Int64
	a.repeatFor(loadTime, loopConnections, func(p *process, worker int) error {
		_, err := request(p, worker)
		responses.Add(1)
		return err
	})
	a.Logf("%d requests in %v", responses.Load(), loadTime)

	var rows []struct{ ClientID, Kind string }
	top := a.operate("top", "--output", "json")
	must(a.T, json.Unmarshal([]byte(top), &rows))
	if len(rows) == 0 || rows[0].ClientID != a.user {
		a.Errorf("weir top does not rank the loop first:\n%s", top)
	}

	a.operate("quota", "set", "--user", a.user, "--client-id", a.user, "request_percentage=1")
	a.repeat(loopConnections, func(p *process, worker int) error {
		res, err := request(p, worker)
		if err != nil {
			return err
		}
		if millis, _ := res.Throttle(); millis > 0 {
			return errDone
		}
		return nil
	})
	a.operate("quota", "unset", "--user", a.user, "--client-id", a.user, "request_percentage")
}
