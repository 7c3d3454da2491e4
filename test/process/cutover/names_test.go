package cutover

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/testnode"
)

func TestAutomaticCreationLeavesALinkOnlyTheNamesOfItsSource(t *testing.T) {
	t.Parallel()
	main, backup := startSites(t, testnode.Options{}, "auto.create.topics.enable=true")
	backup.ok(dr + "--create --topics .* --exclude-topics excluded --source-bootstrap-server " + main.Addr)
	backup.ok(dr + "--pause")
	main.create("orders")
	main.create("excluded")
	c := backup.client(kgo.AllowAutoTopicCreation())
	_, err := c.Request(t.Context(), &kmsg.MetadataRequest{AllowAutoTopicCreation: true, Topics: []kmsg.MetadataRequestTopic{{Topic: new("orders")}}})
	check(t, err)
	backup.send(c, "local", "a")
	backup.send(c, "excluded", "a")
	backup.ok(dr + "--resume")
	backup.eventually(dr+"--describe", "orders 0 mirroring")
	main.Kill(t)
	backup.send(c, "during-outage", "a")
}

func TestOpenLinkKeepsItsSelectionAndItsWorkingSettings(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	main, backup := startSites(t, testnode.Options{})
	main.create("a1")
	main.create("b1")
	backup.ok(dr + "--create --topics .* --source-bootstrap-server " + main.Addr)
	backup.ok(dr + "--failover --execute")
	backup.ok(dr+"--delete", "--rejoin needs the link")
	for _, topics := range []string{"a.*", "b.*", "b.*"} {
		main.ok(dr+"--reverse --execute --quiet-period 0s --topics "+topics+" --source-bootstrap-server "+backup.Addr, "Reversed 1 topic")
	}
	file := filepath.Join(testnode.TempDir(t), "source.properties")
	check(t, os.WriteFile(file, []byte(`security.protocol="PLAINTEXT"`), 0o600))
	main.fails(dr+"--alter --source-command-config "+file, "security.protocol", "nothing was changed")
	backup.create("a2")
	main.eventually(dr+"--describe", "Topics: a.*|b.*;", "a2 0 mirroring")
}
