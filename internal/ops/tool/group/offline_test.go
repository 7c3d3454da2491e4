package group

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/ops/tool/internal/short/shorttest"
	"weir/test/harness/testnode"
	"weir/weirtest"
)

// The client may not describe the coordinators' topics, as few users may.
func TestListsSayThatACoordinatorIsOffline(t *testing.T) {
	t.Parallel()
	options := []weirtest.Option{weirtest.Nodes(3), weirtest.Topic("t", 1)}
	for key, value := range map[string]string{
		"offsets.topic.replication.factor": "1", "offsets.topic.num.partitions": "3",
		"transaction.state.log.replication.factor": "1", "transaction.state.log.num.partitions": "3",
		"transaction.state.log.min.isr": "1", "allow.everyone.if.no.acl.found": "true",
		"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
	} {
		options = append(options, weirtest.Setting(key, value))
	}
	cluster := weirtest.Start(t, options...)
	address := cluster.Node(1).Addr()
	c := shorttest.Connect(t, address)
	for i := range 3 { // one in each partition
		id := fmt.Sprint("id", i)
		commit(t, c, id, 0)
		producer, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.TransactionalID(id), kgo.DisableClientMetrics())
		c.Check(err)
		_, _, err = producer.ProducerID(t.Context())
		producer.Close()
		c.Check(err)
	}
	run := func(command string) testnode.Output {
		return testnode.Weir(t, "", strings.Fields(strings.Replace(command, "@", "--bootstrap-server "+address, 1))...)
	}
	const hide = "acls @ --add --deny-principal User:ANONYMOUS --operation Describe --topic __ " +
		"--resource-pattern-type prefixed"
	if out := run(hide); out.Code != 0 {
		t.Fatalf("%+v", out)
	}
	lists := []string{
		"group list @", "consumer-groups @ --list", "consumer-groups @ --list --state", "groups @ --list",
		"consumer-groups @ --list --output json", "groups @ --list --output json", "transactions @ list",
		"consumer-groups @ --describe --all-groups --state", "configs @ --describe --entity-type groups",
	}
	expect := func(command string, code, ids int, text string) {
		t.Helper()
		testnode.Until(t, testnode.Patience, command, func() error {
			out := run(command)
			shown := regexp.MustCompile(`\bid\d`).FindAllString(out.Stdout, -1)
			if out.Code != code || len(shown) != ids || !strings.Contains(out.Stdout+out.Stderr, text) {
				return fmt.Errorf("%+v", out)
			}
			return nil
		})
	}
	for _, command := range lists {
		expect(command, 0, 3, "")
	}
	expect("group describe other @", 1, 0, `there is no group "other"`)

	cluster.Node(3).Stop()
	const cause = "has no leader, so its coordinator is offline"
	for _, command := range lists {
		expect(command, 1, 2, cause)
	}
	for _, command := range []string{
		"group describe other @", "group delete --match id.* --unused 1s --yes @",
		"consumer-groups @ --delete --all-groups", "share-groups @ --list", "share-groups @ --delete --group other",
	} {
		expect(command, 1, 0, cause)
	}

	cluster.Node(3).Restart()
	expect("consumer-groups @ --list", 0, 3, "")
}
