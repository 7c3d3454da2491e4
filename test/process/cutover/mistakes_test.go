package cutover

import (
	"testing"

	"weir/internal/addon/mirror/cutover"
	"weir/internal/node/metadata/mirror"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/test/harness/testnode"
)

func TestMistakesOfDirectionAndOrder(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	main, backup := startSites(t, testnode.Options{})
	main.create("orders")
	main.create("both")
	backup.create("both")

	main.ok(dr+"--create --topics orders --source-bootstrap-server "+backup.Addr, "swap the addresses")
	main.fails(dr+"--failover --execute", "nothing to take over")
	main.ok(dr + "--delete --execute")

	backup.ok(dr+"--create --topics ord* --source-bootstrap-server "+main.Addr, ".* stands for any text")
	backup.fails(dr+"--alter --topics orders,both", "exist here already")
	backup.eventually(dr+"--describe", "orders 0 mirroring", "exist here already")
	for _, flags := range []string{"", " --execute"} {
		backup.fails(dr+"--promote"+flags, "both: the link selects it", "would leave their records behind")
	}
	main.send(main.client(), "orders", "a")
	backup.wantRecords("orders", "0:a")
	backup.fails("topic empty orders --yes", "it is not a mirror")
	backup.ok(dr+"--alter --topics later", "goes on copying 1 topic that it no longer selects")
	backup.ok(dr + "--alter --topics orders,later")

	beginFailover(backup)
	backup.eventually(dr+"--describe", "failing-over", "copies no new topics")
	backup.fails(dr+"--pause", "its state is failing-over")
	backup.ok(dr+"--failover --cancel", "goes on mirroring 1 topic")
	main.create("later")
	backup.eventually(dr+"--describe", "later 0 mirroring")

	backup.ok(dr+"--promote --execute --quiet-period 0s", "Done: 2 topics")
	backup.ok(dr+"--promote --execute", "had ended before this command")
	backup.fails(dr+"--promote --cancel", "too late")
	backup.fails(dr+"--pause", "its state is ended")
	backup.fails(dr+"--resume", "have ended")

	backup.fails(dr+"--reverse --execute --source-bootstrap-server "+main.Addr, "where are the clients?")
	main.ok(dr+"--reverse --execute --quiet-period 10ms --source-bootstrap-server "+backup.Addr, "Reversed 2 topics")
	main.ok(dr+"--reverse --source-bootstrap-server "+backup.Addr, "The reversal is complete")
}

// beginFailover stores the first step of a failover, as a command does that is killed after it.
func beginFailover(s site) {
	c, err := client.Connect(client.Options{Bootstrap: s.Addr})
	check(s.t, err)
	defer c.Close()
	reader := admin.MirrorReader(c, 0)
	v, err := reader.Read(s.t.Context())
	check(s.t, err)
	link, topic := v.State.Link("dr").Next(), v.Topic("orders").Mirror.Next(mirror.Stopping)
	link.Closed, topic.How = true, mirror.Failover
	_, err = cutover.Store(s.t.Context(), reader, &link, []mirror.Topic{topic})
	check(s.t, err)
}
