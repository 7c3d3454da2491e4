package brokers

import (
	"strings"
	"testing"

	"weir/internal/ops/console/pagetest"
	"weir/weirtest"
)

func TestConfiguration(t *testing.T) {
	const secret, typeName = "s3cret-words", `name="confirm"`
	cluster := weirtest.Start(t, weirtest.Nodes(2), weirtest.Setting("ssl.keystore.password", secret))
	c := pagetest.New(t, cluster.Bootstrap(), Register)
	edit := settingsOf(1).EditURL
	list := func(broker, key string) string { return configPath + "?id=" + broker + "&q=" + key }

	c.Await(list("1", "remote.log.manager.follower.thread.pool.size"), "Weir ignores this key.")
	for key, text := range map[string]string{"ssl.keystore.password": "(hidden)", "node.id": "Broker file", "remote.log.manager.follower.thread.pool.size": "Number of"} {
		page := c.Get(list("1", key))
		if c.Expect(page, text); strings.Contains(page, secret) || key != "remote.log.manager.follower.thread.pool.size" && strings.Contains(page, "key="+key) {
			t.Errorf("%s: %s", key, page)
		}
	}
	c.Expect(c.Post(edit("node.id"), "value", "3"), "cannot be changed here")
	c.Expect(c.Post(edit("ssl.keystore.password"), "value", "x"), "Change secrets and key stores with weir configs")
	c.Expect(c.Post(edit("message.max.bytes"), "value", "much"), "Check your input")
	c.Expect(c.Post(edit("max.connections"), "value", "1000"), "This can lock you out", typeName)

	own := c.Post(edit("message.max.bytes"), "value", "2MiB")
	c.Expect(own, "--entity-type brokers --entity-name 1 --add-config message.max.bytes=2097152")
	c.Expect(c.Confirm(own, ""), "message.max.bytes was set.")
	c.Await(list("1", "message.max.bytes"), "(2MiB)")
	if page := c.Get(list("2", "message.max.bytes")); strings.Contains(page, "2MiB") {
		t.Errorf("the other broker has changed too: %s", page)
	}

	all := c.Post(edit("log.retention.ms"), "value", "1d", "scope", "all")
	c.Expect(all, "--entity-default --add-config log.retention.ms=86400000", "every topic that does not set retention.ms", typeName)
	c.Expect(c.Confirm(all, "all brokers"), "log.retention.ms was set.")
	c.Await(list("2", "log.retention.ms"), "(1d)")
	c.Await(list("1", "log.retention.ms"), "(1d)")
	c.Expect(c.Post(edit("log.retention.ms"), "reset", "1"), "--entity-default --delete-config log.retention.ms")
}
