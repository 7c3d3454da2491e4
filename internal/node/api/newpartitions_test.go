package api

import (
	"context"
	"log/slog"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
	"weir/internal/node/metadata/image"
)

// laggingRig is a broker that has an old image until it catches up.
type laggingRig struct {
	*securedRig
	catchUps int
}

func newLaggingRig(t *testing.T, old *image.Image) *laggingRig {
	r := &laggingRig{securedRig: newSecuredRig(t)}
	current := r.images.Image()
	if old != nil {
		r.images.publish(old)
	}
	r.node.Replicas = r.replicas
	r.node.Waits.catchUp = func(context.Context) error {
		r.catchUps++
		r.images.publish(current)
		return nil
	}
	return r
}

func writeTo(topic string, partition int32) *kmsg.ProduceRequest {
	req := produceRequest(1, partition)
	req.Version = 12
	req.Topics[0].Topic = topic
	return req
}

func TestRequestsCatchUpOnlyForUnknownPartitions(t *testing.T) {
	r := newLaggingRig(t, nil)
	table := r.node.BrokerTable()
	cases := map[string]struct {
		img  *image.Image
		want int
	}{
		"a known partition":  {r.images.Image(), 0},
		"a new topic":        {image.New(), 1},
		"an added partition": {newRig(t, 0).images.Image(), 1},
	}
	for _, key := range []kmsg.Key{
		kmsg.Produce, kmsg.Fetch, kmsg.ShareFetch, kmsg.ListOffsets, kmsg.OffsetForLeaderEpoch, kmsg.DeleteRecords,
		kmsg.DescribeProducers, kmsg.AlterReplicaLogDirs, kmsg.AddPartitionsToTxn, kmsg.OffsetCommit,
		kmsg.TxnOffsetCommit, kmsg.OffsetDelete, kmsg.AlterShareGroupOffsets, kmsg.OffsetFetch,
	} {
		versions, _ := wire.Supported(int16(key))
		if key == kmsg.AddPartitionsToTxn {
			versions.Max = 3 // later versions are for brokers
		}
		if key == kmsg.OffsetFetch {
			versions.Min = 10 // earlier versions have no error for an unknown topic
		}
		for name, c := range cases {
			for _, version := range []int16{versions.Min, versions.Max} {
				r.images.publish(c.img)
				r.catchUps = 0
				req := sample(key, version)
				table.awaitPartitions(t.Context(), r.callAs("root", req), req)
				if r.catchUps != c.want {
					t.Errorf("%s v%d, %s: %d catch-ups, want %d", key.Name(), version, name, r.catchUps, c.want)
				}
			}
		}
	}
}

func TestLaggingBrokerServesANewTopic(t *testing.T) {
	byID := writeTo("", 0)
	byID.Version = 13
	byID.Topics[0].TopicID = rigTopic
	for _, req := range []kmsg.Request{writeTo("t", 0), byID, sample(kmsg.ListOffsets, 1), sample(kmsg.Fetch, 13)} {
		r := newLaggingRig(t, image.New())
		r.grants.allow("alice", "READ TOPIC t", "WRITE TOPIC t")
		res := r.serve(r.node.BrokerTable(), "alice", req)
		codes := errorCodes(res)
		if message, ok := res.(wire.Message); ok {
			codes = errorCodes(message.Response)
		}
		if len(codes) > 0 || r.catchUps != 1 {
			t.Errorf("%T: got the errors %v after %d catch-ups", req, codes, r.catchUps)
		}
	}
}

func TestFollowersAndStrangersDoNotCatchUp(t *testing.T) {
	r := newLaggingRig(t, image.New())
	fetch := sample(kmsg.Fetch, 13).(*kmsg.FetchRequest)
	fetch.ReplicaID = 2
	for user, req := range map[string]kmsg.Request{"root": fetch, "stranger": writeTo("t", 0)} {
		r.serve(r.node.BrokerTable(), user, req)
		if r.catchUps > 0 {
			t.Fatalf("the %T of %s has waited for the controller", req, user)
		}
	}
}

func TestMissingTopicsRarelyReachTheController(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newLaggingRig(t, nil)
		send := func(req kmsg.Request, want int) {
			t.Helper()
			r.expect("a missing partition", r.ask("root", req), kerr.UnknownTopicOrPartition.Code)
			if r.catchUps != want {
				t.Fatalf("got %d catch-ups, want %d", r.catchUps, want)
			}
		}
		send(writeTo("not a name", 0), 0)
		send(writeTo("deleted", 0), 1)
		send(writeTo("deleted", 0), 1)
		for i := 2; i < 2*maxMisses; i++ {
			send(writeTo(strconv.Itoa(i), 0), min(i, maxMisses))
		}
		read := sample(kmsg.ListOffsets, 1).(*kmsg.ListOffsetsRequest)
		read.Topics[0].Topic = "deleted"
		send(read, maxMisses+1)
		send(read, maxMisses+1)
		time.Sleep(missPeriod)
		send(writeTo("deleted", 0), maxMisses+2)
		send(writeTo("deleted", 0), maxMisses+2)
	})
}

func TestAFailedCatchUpIsLogged(t *testing.T) {
	r := newLaggingRig(t, nil)
	var log strings.Builder
	r.node.Waits.logger = slog.New(slog.NewTextHandler(&log, nil))
	r.node.Waits.catchUp = func(context.Context) error { return context.DeadlineExceeded }
	for range 3 {
		r.ask("root", writeTo("t", 5))
	}
	if strings.Count(log.String(), context.DeadlineExceeded.Error()) != 1 {
		t.Errorf("want the cause once, got:\n%s", &log)
	}
}
