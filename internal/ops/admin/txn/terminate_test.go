package txn_test

import (
	"net"
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/txn"
	"weir/test/harness/fakecluster"
)

// stage is a state of the transactional id, and the error for a request to take the id over in it.
type stage struct {
	state   string // empty for an unknown id
	epoch   int16
	refusal *kerr.Error
}

// coordinator enters its next stage with each InitProducerId, and stays in the last one.
type coordinator struct {
	port     int32
	stages   []stage
	isHidden bool
	inits    int
}

func (k *coordinator) respond(res kmsg.Response) {
	now := k.stages[min(k.inits, len(k.stages)-1)]
	switch res := res.(type) {
	case *kmsg.ApiVersionsResponse:
		res.ApiKeys = append(res.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: kmsg.DescribeTransactions.Int16()})
	case *kmsg.FindCoordinatorResponse:
		res.Coordinators = []kmsg.FindCoordinatorResponseCoordinator{
			{Key: "id", NodeID: 1, Host: "127.0.0.1", Port: k.port},
		}
	case *kmsg.DescribeTransactionsResponse:
		row := kmsg.DescribeTransactionsResponseTransactionState{TransactionalID: "id"}
		row.State, row.ProducerEpoch = now.state, now.epoch
		if k.isHidden {
			row.ErrorCode = kerr.TransactionalIDAuthorizationFailed.Code
		} else if now.state == "" {
			row.ErrorCode = kerr.TransactionalIDNotFound.Code
		}
		res.TransactionStates = append(res.TransactionStates, row)
	case *kmsg.InitProducerIDResponse:
		k.inits++
		if now.refusal != nil {
			res.ErrorCode = now.refusal.Code
		}
	}
}

func TestTerminateFencesNoSuccessor(t *testing.T) {
	const unknown = "may have been fenced"
	slow, busy, loading := kerr.CoordinatorNotAvailable, kerr.ConcurrentTransactions, kerr.CoordinatorLoadInProgress
	for name, want := range map[string]struct {
		stages   []stage
		isHidden bool
		inits    int
		failure  string
	}{
		"a quick commit":            {stages: []stage{{"Empty", 5, nil}}, inits: 1},
		"a slow commit":             {stages: []stage{{"Empty", 5, slow}, {"Empty", 6, nil}}, inits: 1},
		"a slow commit of a new id": {stages: []stage{{"", 0, slow}, {"Empty", 0, nil}}, inits: 1},
		"a lost write":              {stages: []stage{{"Empty", 5, slow}, {"Empty", 5, nil}}, inits: 2},
		"a lost write of a new id":  {stages: []stage{{"", 0, slow}, {"", 0, nil}}, inits: 2},
		"an abort":                  {stages: []stage{{"Ongoing", 5, busy}, {"CompleteAbort", 6, nil}}, inits: 2},
		"a slow abort":              {stages: []stage{{"Empty", 5, slow}, {"CompleteAbort", 6, nil}}, inits: 2},
		"the producer recovers":     {stages: []stage{{"Ongoing", 5, busy}, {"Empty", 6, nil}}, inits: 2},
		"a successor has started":   {stages: []stage{{"Ongoing", 5, busy}, {"Empty", 7, nil}}, inits: 1},
		"a busy producer":           {stages: []stage{{"PrepareCommit", 5, busy}, {"Ongoing", 9, nil}}, inits: 2},
		"a loading coordinator":     {stages: []stage{{"Ongoing", 5, loading}, {"Ongoing", 9, nil}}, inits: 2},
		"a successor may be at work": {
			stages: []stage{{"Empty", 5, slow}, {"Ongoing", 7, nil}}, inits: 1, failure: unknown,
		},
		"a low limit on timeouts": {
			stages: []stage{{"Empty", 5, kerr.InvalidTransactionTimeout}, {"Empty", 5, nil}}, inits: 2,
		},
		"a hidden abort":       {stages: []stage{{"", 0, busy}, {"", 0, nil}}, isHidden: true, inits: 2},
		"a hidden slow commit": {stages: []stage{{"", 0, slow}}, isHidden: true, inits: 1, failure: unknown},
	} {
		t.Run(name, func(t *testing.T) {
			fakecluster.Run(t, func(c *fakecluster.Cluster) {
				_, text, err := net.SplitHostPort(c.Address())
				c.Expect(err, "")
				port, err := strconv.Atoi(text)
				c.Expect(err, "")
				k := &coordinator{port: int32(port), stages: want.stages, isHidden: want.isHidden}
				c.Do(func(s *fakecluster.State) { s.After = k.respond })
				c.Expect(txn.Terminate(c.Ctx, c.Client, "id"), want.failure)
				c.Do(func(*fakecluster.State) {
					if k.inits != want.inits {
						c.Errorf("sent the request %d times, want %d", k.inits, want.inits)
					}
				})
			})
		})
	}
}

func TestAbortMarkerIsNotRepeated(t *testing.T) {
	fakecluster.Run(t, func(c *fakecluster.Cluster) {
		markers := 0
		respond := func(res kmsg.Response) {
			if res, ok := res.(*kmsg.WriteTxnMarkersResponse); ok {
				markers++
				// A leader also says this if it is replaced after the append.
				rows := []kmsg.WriteTxnMarkersResponseMarkerTopicPartition{{ErrorCode: kerr.NotLeaderForPartition.Code}}
				topics := []kmsg.WriteTxnMarkersResponseMarkerTopic{{Topic: "t", Partitions: rows}}
				res.Markers = []kmsg.WriteTxnMarkersResponseMarker{{Topics: topics}}
			}
		}
		c.Do(func(s *fakecluster.State) { s.After = respond })
		err := txn.WriteMarker(c.Ctx, c.Client, client.Partition{Topic: "t"}, kmsg.WriteTxnMarkersRequestMarker{})
		c.Do(func(*fakecluster.State) {
			if err == nil || markers != 1 {
				c.Errorf("wrote %d markers, and got %v", markers, err)
			}
		})
	})
}
