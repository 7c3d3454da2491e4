package shareload

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/testnode"
)

// Queue is the group's dead-letter queue.
const Queue = "dlq.jobs"

const queueKey = "errors.deadletterqueue.topic.name"

// deadLetters is what has been read from the queue.
type deadLetters struct {
	from   int         // the number of the first record that was produced after every broker knew the queue
	copies map[int]int // by the record's number
}

// EnableDeadLetters gives the group a queue. Finish then requires every later record that was rejected or exhausted in it.
// All brokers must be running.
func (l *Load) EnableDeadLetters(t *testing.T) {
	t.Helper()
	ctx := t.Context()
	testnode.Until(t, timeout, "the dead-letter topic", func() error {
		return l.createTopic(ctx, Queue, map[string]*string{"errors.deadletterqueue.group.enable": new("true")})
	})
	for _, setting := range [][2]string{{"errors.deadletterqueue.copy.record.enable", "true"}, {queueKey, Queue}} {
		testnode.Until(t, timeout, setting[0], func() error { return l.configureGroup(ctx, setting[0], setting[1]) })
	}
	for _, n := range l.cluster.Nodes {
		if n.Roles() != testnode.ControllerOnly {
			testnode.Until(t, timeout, "the queue's name on every broker", func() error { return l.checkQueueName(ctx, n.ID) })
		}
	}
	l.queue = &deadLetters{from: l.ledger.size(), copies: map[int]int{}}
}

func (l *Load) checkQueueName(ctx context.Context, broker int32) error {
	req := &kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: Group, ConfigNames: []string{queueKey},
	}}}
	res, err := req.RequestWith(ctx, l.client.Broker(int(broker)))
	if err != nil {
		return err
	}
	for _, c := range res.Resources[0].Configs {
		if c.Name == queueKey && c.Value != nil && *c.Value == Queue {
			return nil
		}
	}
	return fmt.Errorf("broker %d does not have it (error code %d)", broker, res.Resources[0].ErrorCode)
}

// auditQueue reads the queue until it holds every record that belongs there, and returns its size.
func (l *Load) auditQueue(t *testing.T) (size int) {
	t.Helper()
	reader := l.cluster.Client(t, kgo.ConsumeTopics(Queue))
	defer reader.Close()
	withKafka := slices.ContainsFunc(l.cluster.Nodes, func(n *testnode.Node) bool { return n.System() == testnode.Apache })
	testnode.Until(t, timeout, "every rejected or exhausted record in "+Queue, func() error {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		for _, r := range reader.PollFetches(ctx).Records() { // errors show as missing records
			if err := l.queue.add(r, withKafka); err != nil {
				t.Errorf("offset %d of %s-%d: %v", r.Offset, Queue, r.Partition, err)
			}
			size++
		}
		return l.ledger.compareQueue(l.queue)
	})
	return size
}

// add checks that a dead letter's value is that of the record that its headers name. Apache Kafka can leave the value out
// while a broker shuts down.
func (q *deadLetters) add(r *kgo.Record, withKafka bool) error {
	headers := map[string]string{}
	for _, h := range r.Headers {
		headers[strings.TrimPrefix(h.Key, "__dlq.errors.")] = string(h.Value)
	}
	partition, badPartition := strconv.Atoi(headers["partition"])
	offset, badOffset := strconv.Atoi(headers["offset"])
	if badPartition != nil || badOffset != nil || headers["group"] != Group || headers["topic"] != Topic {
		return fmt.Errorf("the headers are %v", headers)
	}
	n := offset*Partitions + partition
	q.copies[n]++
	if string(r.Value) != strconv.Itoa(n) && (r.Value != nil || !withKafka) {
		return fmt.Errorf("the copy of record %d is %q", n, r.Value)
	}
	return nil
}

// compareQueue requires the records that no member has accepted in the queue, and none whose accept was confirmed.
func (l *ledger) compareQueue(q *deadLetters) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	var missing, accepted []int
	for n, h := range l.records {
		dead := invalid(n) || h.verdicts == 0
		switch {
		case dead && n >= q.from && q.copies[n] == 0:
			missing = append(missing, n)
		case !dead && !h.confirmed.IsZero() && q.copies[n] > 0:
			accepted = append(accepted, n)
		}
	}
	if len(missing)+len(accepted) > 0 || len(q.copies) == 0 {
		return fmt.Errorf("it holds %d records, lacks the numbers %v and has the accepted numbers %v", len(q.copies), missing, accepted)
	}
	return nil
}
