package config

import (
	"slices"
	"strings"
	"testing"
)

const combinedNode = "process.roles=broker,controller\nnode.id=1\nlisteners=PLAINTEXT://:9092,CONTROLLER://:9093\n" +
	"controller.listener.names=CONTROLLER\ncontroller.quorum.voters=1@localhost:9093\n"

func TestCheckReportsEachMistakeOnce(t *testing.T) {
	for _, c := range []struct {
		add  string
		want []string
	}{
		{"", nil},
		{"num.partitions=x\nlog.retention.hours=y\nlisteners=PLAINTEXT:9092\nweir.metrics.listener=9\nweir.zookeeper.listener=9",
			[]string{"num.partitions", "log.retention.hours", "listeners", "weir.metrics.listener", "weir.zookeeper.listener"}},
		{"node.id=one", []string{"node.id"}},
		{"process.roles=both", []string{"process.roles"}},
		{"controller.quorum.voters=localhost:9093", []string{"controller.quorum.voters"}},
		{"replica.fetch.wait.max.ms=40000\nreplica.socket.timeout.ms=1m\nreplica.lag.time.max.ms=1m",
			[]string{"replica.socket.timeout.ms", "replica.lag.time.max.ms"}},
		{"log.roll.ms=0\nqueued.max.request.bytes=1", []string{"log.roll.ms", "queued.max.request.bytes"}},
		{"zookeeper.connect=127.0.0.1:2181", nil},
		{"zookeeper.connect=", nil},
	} {
		r := Host{}.Check(Input{Name: "f", Text: []byte(combinedNode + c.add)})
		var keys []string
		for _, p := range r.Problems {
			keys = append(keys, p.Key)
		}
		if !slices.Equal(keys, c.want) || (r.Node == nil) != (len(c.want) > 0) {
			t.Errorf("%q:\n%v", c.add, r.Err())
		}
	}
	if r := (Host{}).Check(Input{Name: "f"}); len(r.Problems) != 4 {
		t.Errorf("an empty file lacks roles, id, controller listener and quorum:\n%v", r.Err())
	}
}

func TestTwoSettingsOnALineAreOneMistake(t *testing.T) {
	r := Host{}.Check(Input{Name: "f", Text: []byte("broker.id=1 zookeeper.connect=localhost:2181/myKafka")})
	if len(r.Problems) != 1 || !strings.Contains(r.Problems[0].Reason, "each setting needs a line of its own") {
		t.Errorf("got %v", r.Err())
	}
	r = Host{}.Check(Input{Name: "f", Text: []byte(combinedNode + "broker.rack=a num.partitions=3")})
	if r.Err() != nil || len(r.Warnings) != 1 {
		t.Errorf("a valid value must only get a warning: %v, %v", r.Err(), r.Warnings)
	}
}

func TestCheckNamesIgnoredKeys(t *testing.T) {
	add := "num.io.threads=9\nmetric.reporters=com.example.Reporter\nunclean.leader.election=true\nlog.dir=a\nlog.dirs=b"
	r := Host{}.Check(Input{Name: "f", Text: []byte(combinedNode + add)})
	want := []string{"reporter sends nothing", "did you mean unclean.leader.election.enable?", "log.dirs is set"}
	if !slices.EqualFunc(r.Warnings, want, func(w Warning, text string) bool { return w.Ignored && strings.Contains(w.Message, text) }) {
		t.Errorf("warnings: %v", r.Warnings)
	}
	if len(r.Harmless) != 1 || r.Harmless[0].Key != "num.io.threads" {
		t.Errorf("harmless: %v", r.Harmless)
	}
}

// Apache Kafka 4.3.1 accepts each of these spellings.
func TestSpellings(t *testing.T) {
	const voters, protocols = "controller.quorum.voters=", "listener.security.protocol.map="
	for _, line := range []string{
		voters + "1@CONTROLLER://localhost:9093", voters + "1@:9093", voters + "+1@localhost:09093", voters + "1@localhost:9093,1@localhost:9093",
		"controller.quorum.bootstrap.servers=CONTROLLER://localhost:9093,:9093,::1:9093",
		protocols + "controller:plaintext,plaintext:Plaintext", protocols + "CONTROLLER : PLAINTEXT , PLAINTEXT:PLAINTEXT,",
		"max.connections.per.ip.overrides=127.0.0.1:5,", "inter.broker.listener.name=plaintext",
		"num.partitions=\uff11", "num.partitions=+01", "log.cleaner.min.cleanable.ratio=0x1p-1", "log.cleaner.min.cleanable.ratio=.5f",
	} {
		r := Host{}.Check(Input{Name: "f", Text: []byte(combinedNode + line)})
		if r.Err() != nil {
			t.Errorf("%s: %v", line, r.Err())
		} else if !slices.Equal(r.Node.QuorumVoters, []Voter{{1, HostPort{"localhost", 9093}}}) || r.Node.ControllerProtocol != "PLAINTEXT" ||
			r.Static.Int("num.partitions") != 1 || r.Static.Double("log.cleaner.min.cleanable.ratio") != 0.5 {
			t.Errorf("%s: %+v", line, r.Node)
		}
	}
}

func TestMistypedDynamicKeyIsNamed(t *testing.T) {
	if got := NotTaken("weir.zookeeper.chrot"); got != "unknown key; did you mean weir.zookeeper.chroot?" {
		t.Error(got)
	}
}

func TestCheckReadsUTF16(t *testing.T) {
	text := []byte{0xff, 0xfe}
	for _, b := range []byte(combinedNode + "broker.rack=\xe9") {
		text = append(text, b, 0)
	}
	if r := (Host{}).Check(Input{Name: "f", Text: text}); r.Err() != nil || len(r.Warnings) > 0 || *r.Node.Rack != "é" {
		t.Errorf("%+v", r)
	}
}
