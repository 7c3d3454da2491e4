package badapps

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// createTopicsInALoop creates topics both automatically and with CreateTopics, because only the latter shows a refusal.
func createTopicsInALoop(a *application) {
	a.repeat(12, func(p *process, worker int) error {
		automatic := []kmsg.MetadataRequestTopic{{Topic: new(inventID("session-"))}}
		_, err := ask[kmsg.Response](p, pickNode(worker),
			&kmsg.MetadataRequest{Version: 4, AllowAutoTopicCreation: true, Topics: automatic})
		if err != nil {
			return err
		}
		explicit := []kmsg.CreateTopicsRequestTopic{
			{Topic: inventID("session-"), NumPartitions: -1, ReplicationFactor: -1},
		}
		res, err := ask[*kmsg.CreateTopicsResponse](p, pickNode(worker),
			&kmsg.CreateTopicsRequest{Version: 4, TimeoutMillis: int32(patience.Milliseconds()), Topics: explicit})
		if err != nil {
			return err
		}
		if res.Topics[0].ErrorCode == kerr.PolicyViolation.Code {
			return errDone
		}
		return kerr.ErrorForCode(res.Topics[0].ErrorCode)
	})
	topics, err := a.cluster.admin.ListTopics(a.Context())
	must(a.T, err)
	a.Logf("refused after %d topics, at %s", len(topics), formatNow())
	if len(topics) < 2500 {
		a.Error("that is far fewer than the manual promises for this memory")
	}
	a.cluster.awaitHealth(a.T)
	a.checkHarm(a.user, "weir.partitions.max.bytes")
	a.operate("topics", "--delete", "--topic", "session-.*")
	a.cluster.awaitHealth(a.T)
}

// leak counts what the nodes accept and refuse of an application.
type leak struct {
	refusal  *kerr.Error
	accepted atomic.Int64
	refused  [nodeCount]atomic.Int64
}

// note takes a node's result, and returns errDone once every node has refused so many requests.
func (l *leak) note(node int32, err error, refusals int64) error {
	if err == nil {
		l.accepted.Add(1)
		return nil
	}
	if !errors.Is(err, l.refusal) {
		return err
	}
	l.refused[node-1].Add(1)
	for i := range l.refused {
		if l.refused[i].Load() < refusals {
			return nil
		}
	}
	return errDone
}

// manyRefusals tells a limit from a passing state with the same error code.
const manyRefusals = 500

func (a *application) checkReached(limit string) {
	a.Helper()
	for _, n := range a.cluster.Nodes {
		if !hasReached(a.T, n, limit) {
			a.Errorf("node %d has not reached its limit %s", n.ID, limit)
		}
	}
}

// leakFromPods opens a producer for each piece of work. Each pod has a new address, and runs until all nodes refuse it.
func leakFromPods(a *application) {
	const waves, podsInWave = 4, 25
	events := a.cluster.createTopic(a.T, "events", 60)
	for wave := range waves {
		var pods [podsInWave]leak
		for i := range pods {
			pods[i].refusal = kerr.NotEnoughReplicas
		}
		a.repeat(podsInWave, func(p *process, pod int) error {
			p.address = a.newProcess(1 + wave*podsInWave + pod).address
			p.clientID = inventID("producer-")
			node := pickNode(rand.Int())
			records, err := p.openProducer(node)
			if err != nil {
				return err
			}
			err = p.produce(node, events.name, events.listLedBy(node), records)
			return pods[pod].note(node, err, 3)
		})
		var accepted int64
		for i := range pods {
			accepted += pods[i].accepted.Load()
		}
		a.Logf("wave %d was refused after %d producers", wave+1, accepted)
	}
	a.checkReached("producer_ids")
	a.checkHarm("producer_ids", a.user)
	a.operate("topic", "delete", events.name, "--yes")
	for _, n := range a.cluster.Nodes {
		a.cluster.await(a.T, "the removal of the producer ids", func() error {
			if used := readLimitMetric(a.T, n, "weir_limit_used", "producer_ids"); used > 10_000 {
				return fmt.Errorf("node %d has %.0f", n.ID, used)
			}
			return nil
		})
	}
}

// openProducerPerRecord leaves its producer ids behind, as they expire only after a day.
func openProducerPerRecord(a *application) {
	clicks := a.cluster.createTopic(a.T, "clicks", nodeCount)
	l := leak{refusal: kerr.NotEnoughReplicas}
	a.repeat(48, func(p *process, worker int) error {
		node := clicks.leaders[worker%nodeCount]
		records, err := p.openProducer(node)
		if err != nil {
			return err
		}
		err = p.produceTo(clicks, worker, records)
		return l.note(node, err, manyRefusals)
	})
	a.Logf("refused after %d producers", l.accepted.Load())
	a.checkReached("producer_ids")
	a.checkHarm("producer_ids", a.user)
	a.cluster.awaitHealth(a.T)
}

func createGroupPerRequest(a *application) {
	replies := a.cluster.createTopic(a.T, "replies", 12)
	l := leak{refusal: kerr.CoordinatorLoadInProgress}
	a.repeat(48, func(p *process, _ int) error {
		node, err := p.commit(inventID("reply-"), replies)
		return l.note(node, err, manyRefusals)
	})
	a.Logf("refused after %d groups", l.accepted.Load())
	a.checkReached("group_bytes")
	a.bystander.checkNewIDs(a.T)
	a.checkHarm("group_bytes", a.user)
	a.cluster.awaitHealth(a.T)

	a.operate("group", "delete", "--match", "reply-[0-9a-f]{32}", "--unused", "1s", "--yes")
	if left := strings.Count(a.operate("group", "list"), "reply-"); left > 0 {
		a.Errorf("%d abandoned groups are left", left)
	}
}

// createTransactionalIDPerRequest leaves its ids behind, as they expire only after a week.
func createTransactionalIDPerRequest(a *application) {
	l := leak{refusal: kerr.CoordinatorLoadInProgress}
	a.repeat(48, func(p *process, _ int) error {
		node, err := p.initTransactions(inventID("checkout-"))
		return l.note(node, err, manyRefusals)
	})
	a.Logf("refused after %d transactional ids", l.accepted.Load())
	a.checkReached("transactional_id_bytes")
	a.bystander.checkNewIDs(a.T)
	a.checkHarm("transactional_id_bytes", a.user)
	a.cluster.awaitHealth(a.T)
}

// leakConnections fills every node's listener with idle connections, and goes on leaking while others log in slowly.
func leakConnections(a *application) {
	var leaked []*process
	defer func() {
		for _, p := range leaked {
			p.close()
		}
	}()
	// A full listener may close a new connection of the leak, so only the metrics say how far it is.
	leakOne := func(node int32) {
		p := a.newProcess(1)
		leaked = append(leaked, p)
		ask[kmsg.Response](p, node, &kmsg.ApiVersionsRequest{})
	}
	for _, n := range a.cluster.Nodes {
		a.cluster.await(a.T, "a full listener", func() error {
			for range 100 {
				leakOne(n.ID)
			}
			if !hasReached(a.T, n, "client_connections") {
				return fmt.Errorf("node %d has room after %d connections", n.ID, len(leaked))
			}
			return nil
		})
	}
	a.Logf("the listeners are full after %d connections", len(leaked))

	var slowLogins sync.WaitGroup
	defer slowLogins.Wait()
	for i := range 100 {
		for _, n := range a.cluster.Nodes {
			leakOne(n.ID)
		}
		if i%5 == 0 && i < 60 {
			slowLogins.Go(func() { a.logInSlowly(pickNode(i)) })
		}
		sleep(a.Context(), 100*time.Millisecond)
	}
	slowLogins.Wait()
	a.checkHarm("client_connections")
}

// logInSlowly is a client of the bystander whose identity provider takes 3 s.
func (a *application) logInSlowly(node int32) {
	p := &process{cluster: a.cluster, user: bystanderUser, address: bystanderAddress, loginDelay: 3 * time.Second}
	defer p.close()
	_, err := ask[kmsg.Response](p, node, &kmsg.MetadataRequest{Version: 4})
	if err != nil {
		a.Errorf("the bystander's slow login: %v", err)
	}
}
