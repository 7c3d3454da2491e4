package cluster

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/testnode"
)

// lossyProxy closes the connection in place of the next responses to one kind of request.
type lossyProxy struct {
	key, toLose atomic.Int32
	naming      string      // what the request must contain
	held        chan func() // unless nil, receives the function that closes the connection
}

func (p *lossyProxy) serve(l net.Listener, target string) {
	for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
		go p.relay(conn, target)
	}
}

func (p *lossyProxy) relay(tool net.Conn, target string) {
	defer tool.Close()
	node, err := net.Dial("tcp", target)
	if err != nil {
		return
	}
	defer node.Close()
	for {
		var request, response bytes.Buffer
		if copyFrame(io.MultiWriter(node, &request), tool) != nil || copyFrame(&response, node) != nil {
			return
		}
		if int32(binary.BigEndian.Uint16(request.Bytes()[4:])) == p.key.Load() && bytes.Contains(request.Bytes(), []byte(p.naming)) && p.toLose.Add(-1) >= 0 {
			if released := make(chan struct{}); p.held != nil {
				p.held <- func() { close(released) }
				<-released
			}
			return
		}
		response.WriteTo(tool)
	}
}

func copyFrame(to io.Writer, from io.Reader) error {
	var size uint32
	if err := binary.Read(io.TeeReader(from, to), binary.BigEndian, &size); err != nil {
		return err
	}
	_, err := io.CopyN(to, from, int64(size))
	return err
}

func TestCommandsAfterALostResponse(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	l, proxy := listenLocally(t), new(lossyProxy)
	c := testnode.NewCluster(t, testnode.ClusterOptions{
		Members: []testnode.Member{{}, {Roles: testnode.BrokerOnly}},
		Props: map[string]string{
			"offsets.topic.replication.factor": "1", "group.initial.rebalance.delay.ms": "0",
			"share.coordinator.state.topic.replication.factor": "1", "share.coordinator.state.topic.min.isr": "1",
		},
	})
	n := c.Node(1)
	n.SetProp(t, "advertised.listeners", "PLAINTEXT://"+l.Addr().String())
	go proxy.serve(l, n.Addr)
	c.Start(t)
	c.Node(2).Stop(t) // a move to it stays in progress
	source := testnode.New(t, testnode.Options{ClusterID: "c291cmNlLWNsdXN0ZXItMQ"})
	source.Start(t)
	move := filepath.Join(t.TempDir(), "move.json")
	if err := os.WriteFile(move, []byte(`{"version":1,"partitions":[{"topic":"moving","partition":0,"replicas":[2]}]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	flag := " -b " + l.Addr().String()
	wantCommand(t, "topics --create --topic moving --replica-assignment 1"+flag, 0, "")
	if _, err := n.Admin(t).AlterPartitionAssignments(t.Context(), kadm.AlterPartitionAssignmentsReq{"moving": {0: {2}}}); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		lost   kmsg.Key
		line   string
		code   int
		output string
	}{
		{kmsg.CreateTopics, "topics --create --topic t --replica-assignment 1", 0, "Created"},
		{kmsg.CreateTopics, "topics --create --topic t", 1, "already exists"},
		{kmsg.CreateTopics, "topic create u -p 2 -r 1", 0, "2 partitions"},
		{kmsg.CreatePartitions, "topics --alter --topic t --partitions 2", 0, ""},
		{kmsg.CreatePartitions, "topics --alter --topic t --partitions 2", 1, "already has 2"},
		{kmsg.Produce, "produce t -p 0", 0, ""},
		{kmsg.ListOffsets, "get-offsets --topic t", 0, "t:0:1\nt:1:0"},
		{kmsg.OffsetCommit, "consume t -g a", 0, "tea"},
		{kmsg.OffsetCommit, "consumer-groups --reset-offsets --group b --topic t --to-latest --execute", 0, "NEW-OFFSET"},
		{kmsg.AlterShareGroupOffsets, "share-groups --reset-offsets --group s --topic t --to-latest --execute", 0, "NEW-OFFSET"},
		{kmsg.DeleteShareGroupOffsets, "share-groups --delete-offsets --group s --topic t", 0, "Successful"},
		{kmsg.DeleteGroups, "group delete a --yes", 0, "Deleted"},
		{kmsg.DeleteGroups, "consumer-groups --delete --group a --group b", 1, "deleted successfully: 'b'\n"},
		{kmsg.AlterUserSCRAMCredentials, "configs --alter --user x --add-config SCRAM-SHA-256=[password=y]", 0, "Completed"},
		{kmsg.AlterUserSCRAMCredentials, "configs --alter --user x --delete-config SCRAM-SHA-256", 0, "Completed"},
		{kmsg.AlterUserSCRAMCredentials, "configs --alter --user x --delete-config SCRAM-SHA-256", 1, "does not exist"},
		{kmsg.AlterPartitionAssignments, "reassign-partitions --cancel --preserve-throttles --reassignment-json-file " + move, 0, "cancelled"},
		{kmsg.DeleteTopics, "topics --delete --topic t", 0, ""},
		{kmsg.DeleteTopics, "topic delete u --yes", 0, "Deleted"},
		{kmsg.UnregisterBroker, "cluster unregister --id 2", 0, "no longer registered"},
		{kmsg.UnregisterBroker, "cluster unregister --id 2", 1, "registered"},
		{kmsg.IncrementalAlterConfigs, "mirror --create --name m --topics x --source-bootstrap-server " + source.Addr, 0, ""},
		{kmsg.IncrementalAlterConfigs, "mirror --pause --name m", 0, ""},
		{kmsg.IncrementalAlterConfigs, "mirror --delete --name m --execute", 0, "Deleted"},
	} {
		proxy.key.Store(int32(step.lost))
		proxy.toLose.Store(1)
		wantCommand(t, step.line+flag, step.code, step.output)
		if proxy.toLose.Load() > 0 {
			t.Errorf("%s: no response was lost", step.line)
		}
	}
	proxy.key.Store(int32(kmsg.CreateTopics))
	proxy.toLose.Store(1000)
	wantCommand(t, "topic create v -r 1"+flag, 1, "the change may have been made")
}

// interrupt runs a command, and calls meanwhile between the first execution of its request and the retry.
func (p *lossyProxy) interrupt(t *testing.T, key kmsg.Key, line string, code int, output string, meanwhile func()) {
	p.key.Store(int32(key))
	p.toLose.Store(1)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		wantCommand(t, line, code, output)
	}()
	select {
	case release := <-p.held:
		meanwhile()
		release()
		<-ended
	case <-ended:
		t.Errorf("%s: no response was lost", line)
	}
}

func TestRetryDoesNotMistakeAnotherTopicForItsOwn(t *testing.T) {
	t.Parallel()
	l, proxy := listenLocally(t), &lossyProxy{held: make(chan func())}
	n := testnode.New(t, testnode.Options{})
	n.Start(t)
	go proxy.serve(l, n.Addr)
	flag := " -b " + l.Addr().String()
	recreate := func() {
		wantCommand(t, "topics --delete --if-exists --topic t -b "+n.Addr, 0, "")
		wantCommand(t, "topics --create --topic t -b "+n.Addr, 0, "")
	}
	proxy.interrupt(t, kmsg.CreateTopics, "topics --create --topic t --config cleanup.policy=compact"+flag, 1, "already exists", recreate)
	proxy.interrupt(t, kmsg.DeleteTopics, "topics --delete --topic t"+flag, 0, "", recreate)
	wantCommand(t, "topics --describe --topic t"+flag, 0, "Topic: t")
}

// Here the broker repeats the request, and the command gets only the second response.
func TestCommandsWhenTheControllerFailsAfterTheCommit(t *testing.T) {
	t.Parallel()
	l, proxy := listenLocally(t), &lossyProxy{naming: "orders", held: make(chan func())}
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: []testnode.Member{{Roles: testnode.ControllerOnly}, {Roles: testnode.BrokerOnly}}})
	controller, broker := c.Node(1), c.Node(2)
	broker.SetProp(t, "controller.quorum.voters", "1@"+l.Addr().String())
	controller.SetProp(t, "controller.quorum.voters", "1@"+l.Addr().String())
	controller.SetProp(t, "advertised.listeners", "CONTROLLER://"+l.Addr().String())
	go proxy.serve(l, controller.Controller)
	c.Start(t)
	flag := " -b " + broker.Addr
	restart := func() {
		controller.Kill(t)
		controller.Start(t)
	}
	proxy.interrupt(t, kmsg.Envelope, "topics --create --topic orders --replica-assignment 2 --config retention.ms=5000"+flag, 0, "Created", restart)
	proxy.interrupt(t, kmsg.Envelope, "topics --alter --topic orders --partitions 2"+flag, 0, "", restart)
	proxy.interrupt(t, kmsg.Envelope, "topics --create --topic orders"+flag, 1, "already exists", restart)

	controller.Pause(t)
	defer broker.Kill(t)
	defer controller.Kill(t)
	config := filepath.Join(t.TempDir(), "client.properties")
	if err := os.WriteFile(config, []byte("request.timeout.ms=1000"), 0o600); err != nil {
		t.Fatal(err)
	}
	wantCommand(t, "topic create late --command-config "+config+flag, 1, "may still take effect")
}
