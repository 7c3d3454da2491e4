package broker_test

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/broker"
)

const accessKey = "weir.admin.log.access.enable"

// connectToTopic creates the topic t and opens a connection, on which the result writes one record and reads it.
func connectToTopic(t testing.TB, b *broker.Broker) (writeAndRead func()) {
	client := newClient(t, b)
	defer client.Close()
	if _, err := kadm.NewClient(client).CreateTopic(t.Context(), 1, 1, nil, "t"); err != nil {
		t.Fatal(err)
	}
	conn, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", b.Addresses()[0].Port))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	records := batch.NewBuilder(batch.NewOptions())
	records.Append(time.Now().UnixMilli(), nil, []byte("v"), nil)
	produce := &kmsg.ProduceRequest{Version: 7, Acks: -1, TimeoutMillis: 60_000, Topics: []kmsg.ProduceRequestTopic{
		{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: records.Build()}}},
	}}
	fetch := &kmsg.FetchRequest{Version: 6, ReplicaID: -1, MaxBytes: 1000, Topics: []kmsg.FetchRequestTopic{
		{Topic: "t", Partitions: []kmsg.FetchRequestTopicPartition{{PartitionMaxBytes: 1000}}},
	}}
	return func() {
		if _, err := exchangeRequest(conn, produce); err != nil {
			t.Fatal(err)
		}
		res, err := exchangeRequest(conn, fetch)
		if err != nil || len(res.(*kmsg.FetchResponse).Topics[0].Partitions[0].RecordBatches) == 0 {
			t.Fatalf("%+v, %v", res, err)
		}
		fetch.Topics[0].Partitions[0].FetchOffset++
	}
}

func TestAccessIsRecordedOnceItIsTurnedOn(t *testing.T) {
	t.Parallel()
	logs := new(logBuffer)
	b, err := startNode(t, saslNodeProperties, formatted(t, saslNodeProperties), logs)
	if err != nil {
		t.Fatal(err)
	}
	writeAndRead := connectToTopic(t, b)
	visit := func() {
		if _, err := logIn(t, b, plainLogin(marker+"-old")); err != nil {
			t.Error(err)
		}
		if _, err := logIn(t, b, plainLogin(marker+"-wrong")); err == nil {
			t.Error("a wrong password was accepted")
		}
		writeAndRead()
		writeAndRead()
	}
	visit()
	client := newClient(t, b)
	setting := []kadm.AlterConfig{{Name: accessKey, Value: new("true")}}
	if res, err := kadm.NewClient(client).AlterBrokerConfigs(t.Context(), setting); err != nil || res[0].Err != nil {
		t.Error(res, err)
	}
	client.Close()
	visit()
	stopNode(t, b)

	for part, want := range map[string]int{
		"action=login listener=USERS mechanism=PLAIN principal=User:jo host=127.0.0.1 port=": 1,
		"action=write topic=t principal=User:ANONYMOUS host=127.0.0.1 port=":                 1,
		"action=read topic=t principal=User:ANONYMOUS host=127.0.0.1 port=":                  1,
		`msg="client access" logger=admin`:                                                   3,
		marker:                                                                               0,
	} {
		if got := strings.Count(logs.String(), part); got != want {
			t.Errorf("%q occurs %d times, want %d, in %s", part, got, want, logs)
		}
	}
}

// BenchmarkAccessLog compares a node that records access with two that do not, on the smallest requests and a disk in
// memory. The nodes take turns and medians are compared, so other load on the machine affects them alike. The
// difference between the two equal nodes shows the noise that remains.
func BenchmarkAccessLog(b *testing.B) {
	const off, alsoOff, on, nodes = 0, 1, 2, 3
	var writeAndRead [nodes]func()
	for i := range nodes {
		properties := fmt.Sprintf("%s%s=%t\n", nodeProperties, accessKey, i == on)
		node, err := startNode(b, properties, formatted(b, properties), new(logBuffer))
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(func() { stopNode(b, node) })
		writeAndRead[i] = connectToTopic(b, node)
	}
	var times [nodes][]time.Duration
	for b.Loop() {
		for i := range nodes {
			started := time.Now()
			writeAndRead[i]()
			times[i] = append(times[i], time.Since(started))
		}
	}
	var median [nodes]float64
	for i, all := range times {
		slices.Sort(all)
		median[i] = float64(all[len(all)/2])
	}
	b.ReportMetric(median[off], "ns/op")
	b.ReportMetric(100*(median[on]/median[off]-1), "%cost")
	b.ReportMetric(100*(median[alsoOff]/median[off]-1), "%noise")
}
