package overload

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
	"weir/test/harness/testnode"
)

// load is one kind of misbehaviour. Each worker repeats a step at an interval; i is unique among all steps of the load.
type load struct {
	name     string
	workers  int
	interval time.Duration
	step     func(c *conn, i int) error
	want     []error // results that must occur, nil for success; they show that the load does what its name says
}

var errRefused = errors.New("refused")

func (w *world) loads() []load {
	const ms = time.Millisecond
	bomb := largeWindowBatch()
	return []load{
		{"idle metrics connections", 1, 20 * ms, w.leakMetrics(), []error{nil}},
		{"leaked Kafka connections", 1, 20 * ms, leakLogins(), []error{nil}},
		{"large zstd windows", 32, 16 * time.Second, func(c *conn, _ int) error { return produce(c, "bombs", 1, bomb) }, []error{nil}},
		{"console patterns", 32, 8 * time.Second, w.searchConsole, []error{errRefused}},
		{"large tokens", 1, 200 * ms, createToken, []error{nil, kerr.InvalidRequest}},
		{"short-lived producers", 1, 80 * ms, produceOnce, []error{nil, kerr.NotEnoughReplicas}},
		{"new transactional ids", 1, 50 * ms, initTransactions, []error{nil}},
		{"new groups", 1, 30 * ms, commitOffset, []error{nil}},
		{"forwarded timeouts of 1 ms", 1, 20 * ms, createHastily, nil},
		{"slow patterns", 1, 10 * time.Second, subscriber("slow", slowPattern), []error{nil}},
		{"large patterns", 8, 20 * time.Second, subscriber("large", largePattern), []error{nil}},
		{"many patterns", 1, 100 * ms, subscriber("many", func(i int) string { return fmt.Sprintf("(?:[a-z]{20}){10}-%d", i) }), []error{nil}},
	}
}

// leaked keeps the newest connections open, more than the node has files.
type leaked [openFiles + 100]net.Conn

func (l *leaked) keep(i int, nc net.Conn) {
	if old := l[i%len(l)]; old != nil {
		old.Close()
	}
	l[i%len(l)] = nc
}

func (w *world) leakMetrics() func(*conn, int) error {
	var open leaked
	requests := []string{"", "GET /metr", "GET /livez HTTP/1.1\r\nHost: node\r\nContent-Length: 1\r\n\r\n"}
	return func(c *conn, i int) error {
		nc, err := dial(c.ctx, c.from, w.metrics)
		if err != nil {
			return err
		}
		open.keep(i, nc)
		_, err = io.WriteString(nc, requests[i%len(requests)])
		return err
	}
}

func leakLogins() func(*conn, int) error {
	var open leaked
	return func(c *conn, i int) error {
		forgotten := conn{ctx: c.ctx, from: c.from, address: c.address}
		_, err := ask[kmsg.Response](&forgotten, &kmsg.ApiVersionsRequest{})
		open.keep(i, forgotten.nc)
		return err
	}
}

// largeWindowBatch is about a kilobyte of zstd that fills a window of 32 MiB.
func largeWindowBatch() []byte {
	const blocks, blockLen = 272, 128 << 10
	head := binary.AppendVarint([]byte{0, 0, 0, 1}, blocks*blockLen) // attributes, deltas, a null key, the value's length
	head = append(binary.AppendVarint(nil, int64(len(head))+blocks*blockLen+1), head...)
	frame := append([]byte{0x28, 0xb5, 0x2f, 0xfd, 0, 15 << 3, byte(len(head) << 3), 0, 0}, head...)
	frame = append(frame, bytes.Repeat([]byte{2, 0, 0x10, 'x'}, blocks)...)
	frame = append(frame, 1<<3|1, 0, 0, 0) // the last block: no headers
	now := time.Now().UnixMilli()
	b := kmsg.RecordBatch{
		Length: int32(49 + len(frame)), Magic: 2, Attributes: int16(batch.Zstd), FirstTimestamp: now, MaxTimestamp: now,
		ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1, NumRecords: 1, Records: frame,
	}
	b.CRC = int32(crc32.Checksum(b.AppendTo(nil)[21:], crc32.MakeTable(crc32.Castagnoli)))
	return b.AppendTo(nil)
}

// produce writes the same batch to the first partitions of a topic, and returns the first one's result.
func produce(c *conn, topic string, partitions int32, records []byte) error {
	t := kmsg.ProduceRequestTopic{Topic: topic}
	for p := range partitions {
		t.Partitions = append(t.Partitions, kmsg.ProduceRequestTopicPartition{Partition: p, Records: records})
	}
	res, err := ask[*kmsg.ProduceResponse](c, &kmsg.ProduceRequest{Version: 7, Acks: 1, TimeoutMillis: 30_000, Topics: []kmsg.ProduceRequestTopic{t}})
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(res.Topics[0].Partitions[0].ErrorCode)
}

func produceOnce(c *conn, _ int) error {
	id, err := ask[*kmsg.InitProducerIDResponse](c, &kmsg.InitProducerIDRequest{Version: 1})
	if err != nil {
		return err
	}
	if id.ErrorCode != 0 {
		return kerr.ErrorForCode(id.ErrorCode)
	}
	o := batch.NewOptions()
	o.ProducerID, o.ProducerEpoch, o.BaseSequence = id.ProducerID, id.ProducerEpoch, 0
	b := batch.NewBuilder(o)
	b.Append(time.Now().UnixMilli(), nil, []byte("once"), nil)
	return produce(c, "wide", widePartitions, b.Build())
}

// withLocalName tries names until the node is the coordinator of one.
func withLocalName(prefix string, try func(name string) (code int16, err error)) error {
	for attempt := range 20 {
		code, err := try(fmt.Sprint(prefix, "-", attempt))
		if err != nil {
			return err
		}
		if code != kerr.NotCoordinator.Code {
			return kerr.ErrorForCode(code)
		}
	}
	return kerr.NotCoordinator
}

// longName makes few ids fill a limit on bytes.
func longName(i int) string { return fmt.Sprint(strings.Repeat("n", 12_000), i) }

func initTransactions(c *conn, i int) error {
	return withLocalName(longName(i), func(name string) (int16, error) {
		res, err := ask[*kmsg.InitProducerIDResponse](c, &kmsg.InitProducerIDRequest{Version: 1, TransactionalID: &name, TransactionTimeoutMillis: 60_000})
		if err != nil {
			return 0, err
		}
		return res.ErrorCode, nil
	})
}

func commitOffset(c *conn, i int) error {
	topics := []kmsg.OffsetCommitRequestTopic{{Topic: "wide", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 1}}}}
	return withLocalName(longName(i), func(name string) (int16, error) {
		res, err := ask[*kmsg.OffsetCommitResponse](c, &kmsg.OffsetCommitRequest{Version: 5, Group: name, Generation: -1, Topics: topics})
		if err != nil {
			return 0, err
		}
		return res.Topics[0].Partitions[0].ErrorCode, nil
	})
}

// subscriber joins a new group with a new pattern at each step.
func subscriber(prefix string, pattern func(i int) string) func(*conn, int) error {
	return func(c *conn, i int) error {
		return withLocalName(fmt.Sprint(prefix, i), func(name string) (int16, error) {
			req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
			req.Version, req.Group, req.MemberID, req.RebalanceTimeoutMillis = 1, name, "member", 60_000
			req.SubscribedTopicRegex, req.Topics = new(pattern(i)), []kmsg.ConsumerGroupHeartbeatRequestTopic{}
			res, err := ask[*kmsg.ConsumerGroupHeartbeatResponse](c, req)
			if err != nil {
				return 0, err
			}
			return res.ErrorCode, nil
		})
	}
}

func largePattern(i int) string { return fmt.Sprintf("(?:%s){1000}|%d", strings.Repeat("ab", 100), i) }

func slowPattern(i int) string {
	words := make([]string, 2000)
	for n := range words {
		words[n] = fmt.Sprintf(".*-%d-%04d.*", i, n)
	}
	return strings.Join(words, "|")
}

// createToken alternates between a token of megabytes and one that is just small enough.
func createToken(c *conn, i int) error {
	req := &kmsg.CreateDelegationTokenRequest{Version: 1, MaxLifetimeMillis: -1}
	renewers := 1
	if i%10 == 1 {
		renewers = 260
	}
	for range renewers {
		req.Renewers = append(req.Renewers, kmsg.CreateDelegationTokenRequestRenewer{PrincipalType: "User", PrincipalName: strings.Repeat("r", 30_000)})
	}
	res, err := ask[*kmsg.CreateDelegationTokenResponse](c, req)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(res.ErrorCode)
}

func createHastily(c *conn, _ int) error {
	topics := []kmsg.CreateTopicsRequestTopic{{Topic: "wide", NumPartitions: 1, ReplicationFactor: 1}}
	res, err := ask[*kmsg.CreateTopicsResponse](c, &kmsg.CreateTopicsRequest{Version: 2, TimeoutMillis: 1, Topics: topics})
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(res.Topics[0].ErrorCode)
}

func signIn(console string) (*http.Client, error) {
	jar, _ := cookiejar.New(nil)
	browser := &http.Client{Jar: jar, Timeout: time.Minute, Transport: &http.Transport{
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			return dial(context.WithoutCancel(ctx), loadNetwork+"100", address)
		},
	}}
	res, err := browser.PostForm("http://"+console+"/sign-in", url.Values{"mechanism": {"PLAIN"}, "user": {loadUser}, "secret": {testnode.Password(loadUser)}})
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("signing in: %s", res.Status)
	}
	return browser, nil
}

// searchConsole alternates between a pattern of 100 MiB and one that is just small enough to be compiled.
func (w *world) searchConsole(_ *conn, i int) error {
	pattern := "(?:" + strings.Repeat("ab", []int{494, 30}[i%2]) + "){1000}"
	page, err := get(w.browser, "http://"+w.console+"/records/search?topic=bombs&match=regex&q="+url.QueryEscape(pattern))
	if strings.Contains(page, "too complex") {
		return errRefused
	}
	return err
}

func get(c *http.Client, address string) (string, error) {
	res, err := c.Get(address)
	if err != nil {
		return "", err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err == nil && res.StatusCode != http.StatusOK {
		err = errors.New(res.Status)
	}
	return string(body), err
}
