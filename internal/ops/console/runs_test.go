package console

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/console/web"
	"weir/weirtest"
)

func (o *operator) awaitBrokers(want int) {
	o.t.Helper()
	pollUntil(o.t, "the live brokers", func() bool {
		resp, err := kmsg.NewPtrMetadataRequest().RequestWith(o.t.Context(), o.client.Broker(1))
		if err != nil || len(resp.Brokers) != want {
			return false
		}
		// The console may ask any of them.
		return !slices.ContainsFunc(resp.Brokers, func(b kmsg.MetadataResponseBroker) bool {
			other, err := kmsg.NewPtrMetadataRequest().RequestWith(o.t.Context(), o.client.Broker(int(b.NodeID)))
			return err != nil || len(other.Brokers) != want
		})
	})
}

// isCordoned asks broker 1 about a fenced broker.
func (o *operator) isCordoned(broker int32) bool {
	req := client.ConfigsRequest([]string{"cordoned.log.dirs"}, client.BrokerResource(broker))
	resp, err := req.RequestWith(o.t.Context(), o.client.Broker(1))
	check(o.t, err)
	return client.ValuesOf(resp.Resources[0])["cordoned.log.dirs"] == "*"
}

func (o *operator) wantNewTopicOff(broker int32, topic string) {
	o.t.Helper()
	_, err := o.admin.CreateTopic(o.t.Context(), 8, -1, nil, topic)
	check(o.t, err)
	var partitions []kmsg.MetadataResponseTopicPartition
	pollUntil(o.t, "the topic is listed", func() bool {
		resp, err := client.MetadataRequest(topic).RequestWith(o.t.Context(), o.client.Broker(1))
		check(o.t, err)
		partitions = resp.Topics[0].Partitions
		return len(partitions) > 0
	})
	for _, p := range partitions {
		if slices.Contains(p.Replicas, broker) {
			o.t.Fatalf("%s-%d is on %v", topic, p.Partition, p.Replicas)
		}
	}
}

func TestDecommissionOfADeadBrokerCordonsIt(t *testing.T) {
	t.Parallel()
	cluster := weirtest.Start(t, weirtest.Nodes(3))
	o := newOperatorOf(t, cluster)
	o.createBig(1, 3)
	cluster.Node(3).Kill()
	o.awaitBrokers(2)

	slow := url.Values{"broker": {"3"}, "throttle": {"1kB/s"}, "sample": {"1"}}
	o.confirm(o.plan("/brokers/decommission", slow), "", "has started")
	pollUntil(t, "the cordon is set", func() bool { return o.isCordoned(3) })
	o.await("/brokers/moves", ">weir decommission<")
	o.confirm(o.plan("/brokers/cancel-move?all=1", url.Values{}), "cancel", "cordon of broker 3 is lifted")
	pollUntil(t, "the cordon is lifted", func() bool { return !o.isCordoned(3) })
	moves := o.send("/brokers/moves", nil).want(http.StatusOK, "The decommission of broker 3 was cancelled", ">At <")
	wantTexts(t, "moves", moves.body, false, "another process")

	o.confirm(o.plan("/brokers/decommission", url.Values{"broker": {"3"}, "sample": {"1"}}), "", "has started")
	o.await("/brokers/moves", "The decommission of broker 3 has finished")
	o.wantNewTopicOff(3, "while-dead")
	cluster.Node(3).Restart()
	o.awaitBrokers(3)
	o.wantNewTopicOff(3, "after-its-return")
	pollUntil(t, "the cordon is reported", func() bool {
		refusal := o.send("/topics/move", newMoveForm("", "1", "3"))
		return refusal.status == http.StatusBadRequest && strings.Contains(refusal.body, "broker 3 is cordoned")
	})
}

func TestNewPartitionOutdatesThePreviewsOfItsTopic(t *testing.T) {
	o := newOperator(t, weirtest.Nodes(2), weirtest.Setting("default.replication.factor", "1"))
	factor := url.Values{"name": {"orders"}, "replicas": {"2"}}
	stale := []string{
		o.plan("/topics/replication", factor), o.plan("/topics/move", url.Values{"name": {"orders"}, "to": {"1"}}),
	}
	_, err := o.admin.CreatePartitions(t.Context(), 1, "orders")
	check(t, err)
	pollUntil(t, "the partition is listed", func() bool {
		resp, err := client.MetadataRequest("orders").RequestWith(t.Context(), o.client.Broker(1))
		return err == nil && len(resp.Topics[0].Partitions) == 3
	})
	for _, preview := range stale {
		o.confirm(preview, "", "the partitions of orders have changed")
	}
	o.confirm(o.plan("/topics/replication", factor), "", "The reassignment has started")
}

func TestSigningOutAsksBeforeItCancelsAMove(t *testing.T) {
	t.Parallel()
	cluster := startSecured(t, weirtest.Nodes(2))
	o := &operator{bootstrap: cluster.Bootstrap()}
	s, log := startServer(t, Options{}, o.bootstrap, "security.protocol=SASL_PLAINTEXT")
	o.visitor = newVisitor(t, s)
	o.login = kgo.SASL(plain.Auth{User: "admin", Pass: "admin-pw"}.AsMechanism())
	o.client = o.connect()
	o.admin = kadm.NewClient(o.client)
	o.createBig(1)
	o.signIn(plainMechanism, "admin", "admin-pw").want(http.StatusSeeOther)
	o.confirm(o.plan("/topics/move", newMoveForm("1kB/s", "2")), "", "The move has started")

	o.send(web.SignOutPath, url.Values{}).want(http.StatusConflict, "Signing out cancels the move of big-0")
	o.await("/brokers/moves", "Joining: broker 2")
	o.send(web.SignOutPath+"?cancel-jobs=1", url.Values{}).want(http.StatusSeeOther)
	pollUntil(t, "the cancellation is logged", func() bool {
		return strings.Contains(log.String(), `its session" principal=admin change="the move of big-0"`)
	})
	o.awaitBigOn(1)
}
