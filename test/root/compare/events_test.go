package compare

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/drain"
	"weir/test/harness/clientlib"
	"weir/test/harness/drains"
	"weir/test/harness/load"
	"weir/test/harness/testnode"
)

// performer begins an event, calls hold once, and ends the event. hold runs the day's other events, and waits.
type performer func(r *run, e event, hold func())

func findPerformer(a action) performer {
	return map[action]performer{
		calm:     doNothing,
		restart:  restartNode,
		kill:     killNode,
		replace:  replaceNode,
		roll:     restartAll,
		pause:    pauseNode,
		cut:      cutNode,
		freeze:   freezeDisk,
		slow:     slowNode,
		noQuorum: blockControllers,
		move:     moveWithThrottle,
		grow:     addTopicsAndPartitions,
		backfill: writeHeavily,
		fill:     fillDisks,
		rush:     logInAtOnce,
		giveBack: awaitReturnOfLeaders,
	}[a]
}

func doNothing(_ *run, _ event, hold func()) { hold() }

// restartNode stops a node between two lookups. Most lag monitors ask so seldom that they miss the seconds in which
// a stopping broker redirects its clients.
func restartNode(r *run, e event, hold func()) {
	n := r.findNode(e.target)
	resume := r.load.suspendLookups()
	nextLookup := time.After(6 * time.Second) // franz-go reuses its metadata for 5 s, which a quick stop would meet
	n.Stop(r.t)
	<-nextLookup
	resume()
	hold()
	n.Start(r.t)
}

func killNode(r *run, e event, hold func()) {
	n := r.findNode(e.target)
	n.Kill(r.t)
	hold()
	n.Start(r.t)
}

// replaceNode gives a node an empty disk, and then its leaderships back.
func replaceNode(r *run, e event, hold func()) {
	n := r.findNode(e.target)
	n.Stop(r.t)
	hold()
	n.Wipe(r.t)
	n.Start(r.t)
	r.awaitInSync()
	r.electPreferred()
}

func restartAll(r *run, _ event, hold func()) {
	for _, which := range []target{follower, leader, controller} {
		n := r.findNode(which)
		n.Stop(r.t)
		if which == leader {
			hold()
		}
		n.Start(r.t)
		r.awaitInSync()
		r.load.awaitProgress() // or the system that starts faster would give its clients less time to recover
	}
	r.electPreferred()
}

// awaitReturnOfLeaders restarts two nodes, and lets the cluster give their leaderships back by itself.
// The active controller changes while the first node waits for that.
func awaitReturnOfLeaders(r *run, _ event, hold func()) {
	for _, which := range []target{leader, controller} {
		n := r.findNode(which)
		n.Stop(r.t)
		n.Start(r.t)
		r.awaitInSync()
		r.load.awaitProgress()
	}
	hold()
	r.do("get the preferred leaders back", func(ctx context.Context) error {
		return r.checkPartitions(ctx, hasPreferredLeader)
	})
}

func pauseNode(r *run, e event, hold func()) {
	n := r.findNode(e.target)
	n.Signal(r.t, syscall.SIGSTOP)
	hold()
	n.Signal(r.t, syscall.SIGCONT)
}

// cutNode separates a node from the others. Clients still reach it.
func cutNode(r *run, e event, hold func()) {
	r.Hosts.Isolate(r.t, r.ids[e.target])
	hold()
	r.Hosts.Heal(r.t)
}

func freezeDisk(r *run, e event, hold func()) {
	volume := r.volumes[r.ids[e.target]]
	volume.Freeze(r.t)
	hold()
	volume.Thaw(r.t)
}

// slowNode lengthens the round trips to a node, with automatic draining on. Apache Kafka ignores that setting.
func slowNode(r *run, e event, hold func()) {
	// A verdict needs two leaders besides the slow one, and the follower leads nothing else.
	topic := r.load.prefix + "witness"
	r.createTopics(describeTopic(topic, nil, r.listIDs(follower, controller, leader)))
	witness := load.Start(r.t, load.Config{
		Topic: topic, Partitions: 1, Interval: recordInterval, Client: r.client.Opts(), Patience: adminTimeout,
	})
	witness.AwaitProgress(r.t, adminTimeout)
	setAutomaticDraining(r, new("true"))
	heal := r.Hosts.AddDelay(r.t, r.ids[e.target], 100*time.Millisecond)
	hold()
	heal()
	var missed error
	r.do("read the drains", func(ctx context.Context) error {
		report, err := drains.Read(ctx, r.client, r.ids[controller])
		if errors.Is(err, drains.ErrNoReport) {
			return nil
		}
		if err == nil && report.Drained[r.ids[e.target]] != drain.Automatic {
			missed = fmt.Errorf("the slow broker was not drained: %+v", report)
		}
		return err
	})
	setAutomaticDraining(r, nil)
	witness.Stop(r.t)
	if missed != nil && r.findNode(e.target).Binary() != testnode.Binary(r.t) {
		r.t.Skip(missed) // the last release gets a second try, because its fault says nothing about this tree
	}
	failOn(r.t, missed)
}

func setAutomaticDraining(r *run, value *string) {
	r.do("change "+drain.AutomaticKey, func(ctx context.Context) error {
		return drains.AlterCluster(ctx, r.client.Broker(int(r.ids[controller])), drain.AutomaticKey, value)
	})
}

// writeHeavily sends large records to a topic on the clients' brokers, so that Weir's followers use their bulk lanes.
func writeHeavily(r *run, _ event, hold func()) {
	topic := r.load.prefix + "heavy"
	r.createTopics(describeTopic(topic, nil, r.listIDs(leader, follower, controller)))
	writer := load.Start(r.t, load.Config{
		Topic: topic, Partitions: 1, Size: 500_000, Interval: 200 * time.Millisecond, Patience: adminTimeout,
		Client:  r.client.Opts(),
		Writers: []load.Writer{{Options: []kgo.Opt{kgo.ProducerBatchCompression(kgo.NoCompression())}}},
	})
	writer.AwaitAcks(r.t, adminTimeout, 10)
	hold()
	writer.AwaitAcks(r.t, adminTimeout, 10)
	writer.Stop(r.t)
}

// blockControllers ends the quorum, but leaves the brokers connected.
func blockControllers(r *run, _ event, hold func()) {
	for _, n := range r.Nodes {
		r.Hosts.BlockPort(r.t, n.ID, testnode.ControllerPort)
	}
	hold()
	r.Hosts.Heal(r.t)
}

// moveWithThrottle moves partitions to the follower, which gets to lead the small ones while it copies a large one.
func moveWithThrottle(r *run, _ event, hold func()) {
	large := r.load.prefix + "large"
	r.createTopics(describeTopic(large, nil, r.listIDs(leader, controller)))
	writer := r.Client(r.t, kgo.DefaultProduceTopic(large), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.MetadataMinAge(pollInterval))
	for range 10 {
		r.do("fill a topic", func(ctx context.Context) error {
			return writer.ProduceSync(ctx, kgo.SliceRecord(make([]byte, 500_000))).FirstErr()
		})
	}
	topics := []string{large}
	small := assignment{}
	for _, l := range clientlib.Libraries {
		topic := r.nameTopic(l, "plain")
		topics = append(topics, topic)
		small[partition{topic, 0}] = r.listIDs(follower, leader)
	}
	alterThrottle(r, kadm.SetConfig, topics)
	r.startReassignment(assignment{{large, 0}: r.listIDs(leader, follower)})
	time.Sleep(2 * time.Second) // the copy uses up the throttle
	r.reassign(small)
	time.Sleep(2 * recordInterval) // every producer writes between the two steps
	r.electPreferred()
	hold()
	time.Sleep(3 * time.Second) // the throttle outlasts the election
	alterThrottle(r, kadm.DeleteConfig, topics)
	r.awaitInSync()
}

func alterThrottle(r *run, op kadm.IncrementalOp, topics []string) {
	id := r.ids[follower]
	rate := kadm.AlterConfig{Op: op, Name: "follower.replication.throttled.rate", Value: new("50000")}
	list := kadm.AlterConfig{Op: op, Name: "follower.replication.throttled.replicas", Value: new(fmt.Sprint("0:", id))}
	r.do("change the throttle", func(ctx context.Context) error {
		ofBroker, brokerErr := r.admin.AlterBrokerConfigs(ctx, []kadm.AlterConfig{rate}, id)
		ofTopics, topicErr := r.admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{list}, topics...)
		err := errors.Join(brokerErr, topicErr)
		for _, response := range append(ofBroker, ofTopics...) {
			err = errors.Join(err, response.Err)
		}
		return err
	})
}

// addTopicsAndPartitions lets each producer write to a missing topic. It also adds a partition to each plain topic,
// as soon as the cluster allows. New producers write to those, because running ones take minutes to notice them.
func addTopicsAndPartitions(r *run, _ event, hold func()) {
	for _, l := range clientlib.Libraries {
		r.load.addFeed(feed{writer: client{l, newTopic}, partition: partition{r.nameTopic(l, "new"), 0}})
	}
	r.background.Go(func() {
		err := retry(r.t.Context(), func(ctx context.Context) error { return addPartitions(ctx, r) })
		if err != nil {
			r.t.Errorf("cannot add partitions: %v", err)
			return
		}
		for _, l := range clientlib.Libraries {
			r.load.addFeed(feed{writer: client{l, newPartition}, partition: partition{r.nameTopic(l, "plain"), 2}})
		}
	})
	hold()
}

// addPartitions succeeds once all brokers know the partitions. A producer would cache an older count for minutes.
func addPartitions(ctx context.Context, r *run) error {
	topics, err := r.admin.ListTopics(ctx)
	if err != nil {
		return err
	}
	query := kmsg.NewPtrMetadataRequest()
	request := kmsg.NewPtrCreatePartitionsRequest()
	for _, l := range clientlib.Libraries {
		name := r.nameTopic(l, "plain")
		replicas := []kmsg.CreatePartitionsRequestTopicAssignment{{Replicas: topics[name].Partitions[0].Replicas}}
		request.Topics = append(request.Topics,
			kmsg.CreatePartitionsRequestTopic{Topic: name, Count: 3, Assignment: replicas})
		query.Topics = append(query.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	response, err := request.RequestWith(ctx, r.client)
	if err != nil {
		return err
	}
	for _, topic := range response.Topics {
		if topic.ErrorCode != 0 && topic.ErrorCode != kerr.InvalidPartitions.Code { // an earlier try succeeded
			return kerr.ErrorForCode(topic.ErrorCode)
		}
	}
	for _, broker := range r.client.SeedBrokers() {
		metadata, err := query.RequestWith(ctx, broker)
		if err != nil {
			return err
		}
		for _, topic := range metadata.Topics {
			if len(topic.Partitions) < 3 {
				return fmt.Errorf("a broker lacks the new partition of %s", *topic.Topic)
			}
		}
	}
	return nil
}
