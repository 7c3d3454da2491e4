package restore

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/backup"
	"weir/test/harness/testnode"
)

// The members read another topic, so nothing shows that they wait for the restored one.
func testLiveHiddenSubscribers(t *testing.T, f *liveFixture) {
	unseen := f.newTopic("unseen", 5)
	f.addRecords(unseen, 0, 5, 6, 7)
	point := backup.Point{Topics: []backup.Topic{unseen}}
	ctx, cancel := context.WithTimeout(t.Context(), stepTimeout)
	defer cancel()
	f.run(0, "topic create seen -p 1")
	f.run(0, "produce seen a")
	var members []*kgo.Client
	for i := range 3 {
		id := fmt.Sprint("hidden-", i)
		point.Groups = append(point.Groups, groupAt(id, "unseen", 6))
		member := f.node.Client(t, kgo.ConsumerGroup(id), kgo.ConsumeRegex(), kgo.ConsumeTopics("^(un)?seen$"),
			kgo.MetadataMinAge(10*time.Millisecond), kgo.FetchMaxWait(100*time.Millisecond))
		check(t, member.PollFetches(ctx).Err())
		members = append(members, member)
	}
	f.commit(point)
	output := f.restore(0, "--topic unseen --execute", `get their positions: "hidden-0"`)
	if strings.Contains(output, "Warning") {
		t.Errorf("the groups cause a warning: %s", output)
	}
	for i, member := range members {
		f.expectPosition(fmt.Sprint("hidden-", i), "unseen", 6, "old")
		member.ForceMetadataRefresh()
		fetches := member.PollRecords(ctx, 1)
		for fetches.Err() == nil && fetches.Records()[0].Topic != "unseen" { // a rebalance can repeat the other topic
			fetches = member.PollRecords(ctx, 1)
		}
		check(t, fetches.Err())
		if first := fetches.Records()[0]; first.Offset != 6 {
			t.Errorf("member %d begins at offset %d", i, first.Offset)
		}
	}
}

// interceptRequests forwards connections to a node, and calls before with the key of each request.
func interceptRequests(t *testing.T, target string, before func(kmsg.Key)) (address string) {
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	check(t, err)
	t.Cleanup(func() { listener.Close() })
	forward := func(client net.Conn) {
		defer client.Close()
		server, err := new(net.Dialer).DialContext(t.Context(), "tcp", target)
		if err != nil {
			return
		}
		defer server.Close()
		go func() { _, _ = io.Copy(client, server) }()
		var head [6]byte // the size and the key
		for err == nil {
			if _, err := io.ReadFull(client, head[:]); err != nil {
				return
			}
			before(kmsg.Key(binary.BigEndian.Uint16(head[4:])))
			rest := io.LimitReader(client, int64(binary.BigEndian.Uint32(head[:]))-2)
			_, err = io.Copy(server, io.MultiReader(strings.NewReader(string(head[:])), rest))
		}
	}
	go func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			go forward(client)
		}
	}()
	return listener.Addr().String()
}

// sendHeartbeat joins a group of the consumer protocol with the epoch 0, or leaves it with -1.
func sendHeartbeat(ctx context.Context, c *kgo.Client, id string, epoch int32, topics ...string) error {
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Group = id
	req.MemberID = "waiting"
	req.MemberEpoch = epoch
	req.RebalanceTimeoutMillis = 60000
	req.SubscribedTopicNames = topics
	req.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	resp, err := req.RequestWith(ctx, c)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.ErrorCode)
}

const join, leave = 0, -1

// startLateSubscriber starts a node, and a group "fast" that reads another topic. Its member subscribes to "orders"
// just before the restore's first check after the commit of its positions.
func startLateSubscriber(t *testing.T) (*liveFixture, *kgo.Client) {
	n := testnode.New(t, testnode.Options{Props: liveProps()})
	member := n.Client(t)
	var hasCommitted atomic.Bool
	var checks atomic.Int32
	n.SetProp(t, "advertised.listeners", "PLAINTEXT://"+interceptRequests(t, n.Addr, func(key kmsg.Key) {
		if key == kmsg.EndTxn {
			hasCommitted.Store(true)
		}
		if key != kmsg.ConsumerGroupDescribe || !hasCommitted.Load() {
			return
		}
		if count := checks.Add(1); count != 1 {
			return
		}
		if err := sendHeartbeat(t.Context(), member, "fast", join, "orders"); err != nil {
			t.Error(err)
		}
	}))
	n.Start(t)
	f := newLiveFixture(t, n)
	orders := f.newTopic("orders", 5)
	f.addRecords(orders, 0, 5, 6)
	f.commit(backup.Point{Topics: []backup.Topic{orders}, Groups: []backup.Group{groupAt("fast", "orders", 6)}})
	testnode.Until(t, testnode.Patience, "the member", func() error {
		return sendHeartbeat(t.Context(), member, "fast", join, "other")
	})
	return f, member
}

func TestAMemberThatIsFasterThanItsPositionsStopsARestore(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	f, member := startLateSubscriber(t)
	f.restore(1, "--topic orders --execute", "unfinished", `could skip the restored records: "fast"`)
	f.restore(1, "--topic orders --execute", "nothing was changed", `"fast"`)
	check(t, sendHeartbeat(t.Context(), member, "fast", leave))
	f.restore(0, "--topic orders --execute")
	f.expectPosition("fast", "orders", 6, "old")
}

func TestARestoreBesideRunningGroupsNeedsTransactions(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	n := testnode.New(t, testnode.Options{Props: liveProps(), Security: &testnode.Security{Users: []string{"ops"}}})
	n.Start(t)
	f := newLiveFixture(t, n)
	f.commit(backup.Point{
		Topics: []backup.Topic{f.newTopic("orders", 0)}, Groups: []backup.Group{groupAt("busy", "orders", 0)},
	})
	f.run(0, "acls --add --allow-principal User:ops --operation All --cluster --topic * --group *")
	member := n.ClientAs(t, "ops")
	testnode.Until(t, testnode.Patience, "the member", func() error {
		return sendHeartbeat(t.Context(), member, "busy", join, "other")
	})
	restore := func() testnode.Output {
		return testnode.Weir(t, "", "restore", "--from", f.dir, "--topic", "orders", "--execute",
			"-b", n.Addr, "--command-config", n.Secured.ClientProperties("ops"))
	}
	if out := restore(); out.Code != 1 || !strings.Contains(out.Stderr, "transactional id weir-restore-") {
		t.Fatalf("without the right to a transactional id: %+v", out)
	}
	f.run(1, "topic describe orders")
	f.run(0, "acls --add --allow-principal User:ops --operation Write --transactional-id weir-restore- "+
		"--resource-pattern-type prefixed")
	if out := restore(); out.Code != 0 {
		t.Fatalf("with that right: %+v", out)
	}
	f.expectPosition("busy", "orders", 0, "old")
}
