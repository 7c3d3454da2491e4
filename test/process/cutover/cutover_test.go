package cutover

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

const dr = "mirror --name dr "

func TestFailoverReverseAndPromote(t *testing.T) {
	t.Parallel()
	main, backup := startSites(t, testnode.Options{})
	main.create("orders")
	producer := main.client()
	main.send(producer, "orders", "a", "b")
	main.begin("orders", "open")
	backup.ok(dr+"--create --source-bootstrap-server "+main.Addr+" --topics ord.*", "It mirrors 1 topic with 1 partition")
	backup.eventually(dr+"--describe", "orders 0 mirroring 3 3 0")
	backup.ok("topic describe orders", "It is a mirror (mirroring)")
	backup.fails("produce orders x", "mirror")
	backup.fails("configs --alter --topic orders --add-config retention.ms=1", "gets retention.ms from the source")
	backup.fails(dr+"--delete --execute", "still mirrors 1 topic")

	backup.ok(dr + "--pause --topics orders")
	main.send(producer, "orders", "lost")
	main.Kill(t)
	backup.ok(dr+"--failover", "on orders-0 from offset 2", "nothing was changed")
	backup.fails(dr+"--failover --execute", "orders: it is paused")
	backup.ok(dr+"--failover --execute --yes", "orders 0 failed-over 3 ", "on orders-0 from offset 2",
		"may skip inputs",
		"Missing here: an unknown number")
	backup.send(backup.client(), "orders", "c")
	backup.eventually(dr+"--failover --execute", "on orders-0 from offset 2", "the source's end is not known")
	backup.wantRecords("orders", "0:a 1:b 4:c")

	main.Start(t)
	main.WaitLeaders(t)
	reverse := dr + "--reverse --quiet-period 10ms --source-bootstrap-server " + backup.Addr
	main.eventually(reverse, "orders 0 3 4 1", "nothing was changed")
	main.fails(reverse+" --execute", "--reverse drops 1 record", "add --yes")
	main.ok(reverse+" --execute --yes", "orders 0 1 1 "+main.LogDirs[0])
	main.ok(reverse+" --execute", "Reversed 1 topic")
	main.wantRecords("orders", "0:a 1:b 4:c")
	backup.fails(dr+"--rejoin --topics orders --execute", "the source was reversed")
	kept, err := filepath.Glob(filepath.Join(main.LogDirs[0], "orders-0.*-stray", "*.log"))
	if err != nil || len(kept) != 1 || !strings.Contains(testnode.Weir(t, "", "dump-log", "--print-data-log", "--files", kept[0]).Stdout, "lost") {
		t.Fatalf("the dropped record is not in %v: %v", kept, err)
	}

	promoteInterrupted(t, backup, main)
	main.send(main.client(), "orders", "e")
	main.wantRecords("orders", "0:a 1:b 4:c 5:d 7:e")
	main.fails(reverse+" --execute", "it is the other cluster that must be reversed")
	main.ok(dr+"--delete --execute", "Deleted link dr")
}

// promoteInterrupted kills a promotion that waits for a transaction, cancels it, and interrupts and finishes another.
func promoteInterrupted(t *testing.T, source, target site) {
	txn := source.begin("orders", "d")
	for _, cancel := range []bool{true, false} {
		cmd := exec.CommandContext(t.Context(), testnode.Binary(t), strings.Fields(dr+"--promote --execute -b "+target.Addr)...)
		check(t, cmd.Start())
		target.eventually(dr+"--describe", "orders 0 promoting")
		check(t, cmd.Process.Kill())
		if cmd.Wait() == nil {
			t.Fatal("the promotion did not wait")
		}
		if cancel {
			target.fails("doctor --quick", "the promotion of link dr is unfinished")
			target.ok(dr+"--promote --cancel", "Cancelled")
			target.ok(dr+"--describe", "orders 0 mirroring")
		}
	}
	check(t, txn.EndTransaction(t.Context(), kgo.TryCommit))
	var offsets kadm.Offsets
	offsets.AddOffset("orders", 0, 5, -1)
	admin := kadm.NewClient(source.client())
	testnode.Until(t, testnode.Patience, "a commit", func() error { return admin.CommitAllOffsets(t.Context(), "billing", offsets) })
	target.ok(dr+"--promote --execute --quiet-period 0s", "orders 0 promoted 7 7 0")
	committed, err := target.Admin(t).FetchOffsets(t.Context(), "billing")
	if got := committed["orders"][0].At; err != nil || got != 5 {
		t.Fatalf("the group is at %d: %v", got, err)
	}
}

func TestDeletedRecordsAreReported(t *testing.T) {
	t.Parallel()
	main, backup := startSites(t, testnode.Options{})
	main.create("orders")
	producer := main.client()
	main.send(producer, "orders", "a")
	backup.ok(dr + "--create --source-bootstrap-server " + main.Addr + " --topics orders")
	backup.wantRecords("orders", "0:a")
	backup.ok(dr+"--pause --topics orders", "Paused 1 topic")
	main.send(producer, "orders", "b", "c")
	main.deleteBefore("orders", 2)
	backup.ok(dr + "--pause")
	backup.ok("mirror --list --output json", `"state": "paused"`, `"lag": null`, `"lagTimeMs": null`)
	backup.ok("mirror --list", "unknown unknown")
	backup.ok(dr+"--describe", "unknown unknown")
	backup.ok(dr+"--failover --output json", `"missing": null`)
	backup.fails(dr+"--promote --execute", "the link is paused")
	backup.ok(dr+"--resume", "Resumed link dr")
	backup.eventually(dr+"--describe", "orders 0 mirroring 3 3 0")
	backup.ok(dr+"--resume --accept-gaps --execute", "No partition has stopped")
	testnode.Until(t, testnode.Patience, "a report of the gap", func() error {
		if !strings.Contains(backup.LogText(t), "a mirror skipped records") {
			return errors.New("it is not logged")
		}
		return nil
	})

	backup.ok(dr + "--failover --execute")
	backup.deleteBefore("orders", 3)
	backup.ok(dr + "--rejoin --topics .* --execute --quiet-period 0s")
	const missing = "offsets 2 to 2 are deleted here, but not on the source"
	backup.eventually(dr+"--describe", missing)
	backup.fails(dr+"--promote --execute --quiet-period 0s", missing)
}

func (s site) deleteBefore(topic string, offset int64) {
	var before kadm.Offsets
	before.AddOffset(topic, 0, offset, -1)
	deleted, err := s.Admin(s.t).DeleteRecords(s.t.Context(), before)
	check(s.t, err, deleted.Error())
}

func TestCreateNamesWhatIsWrong(t *testing.T) {
	t.Parallel()
	main, backup := startSites(t, testnode.Options{Security: &testnode.Security{Users: []string{"reader"}}})
	for _, topic := range []string{"orders", "both"} {
		main.create(topic)
	}
	backup.create("both")
	settings := func(user, password string) string {
		text, err := os.ReadFile(main.Secured.ClientProperties(user))
		file := filepath.Join(testnode.TempDir(t), "source.properties")
		check(t, err, os.WriteFile(file, []byte(strings.ReplaceAll(string(text), testnode.Password(user), password)), 0o600))
		return " --source-command-config " + file
	}
	create := dr + "--create --topics orders --source-bootstrap-server "
	backup.fails(create+fmt.Sprint("127.0.0.1:", testnode.FreePort(t)), "the brokers cannot reach the source", "no link was created")
	backup.fails(create+backup.Addr, "this cluster", "no link was created")
	backup.fails(create+main.Addr+settings("reader", "wrong"), "the login at the source failed", "no link was created")

	backup.ok(create+main.Addr+settings("reader", testnode.Password("reader")), "matches no topic that the link may describe")
	created, err := main.Admin(t).CreateACLs(t.Context(), kadm.NewACLs().Allow("User:reader").AllowHosts().Topics("orders").
		ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpDescribe))
	check(t, err, created[0].Err)
	testnode.Until(t, testnode.Patience, "missing rights", func() error {
		return backup.try(dr+"--alter --throttle 1MB/s", 1, "does not copy all", "orders")
	})
	backup.ok(dr+"--alter"+settings(testnode.AdminUser, testnode.Password(testnode.AdminUser)), "It mirrors 1 topic")
	backup.fails(dr+"--alter"+settings(testnode.AdminUser, "wrong"), "rejects the new credentials", "nothing was changed")
	backup.ok(dr+"--alter --throttle 1MB/s", "It mirrors 1 topic")
	backup.fails(dr+"--alter --topics orders,both", "exist here already are not mirrored: both")
	out := testnode.Weir(t, "", strings.Fields(dr+"--describe --output json -b "+backup.Addr)...)
	if all := out.Stdout + backup.LogText(t); !strings.Contains(out.Stdout, `"throttle": 1000000`) || strings.Contains(all, testnode.Password(testnode.AdminUser)) {
		t.Errorf("the throttle is missing, or the password is shown:\n%s", all)
	}
}

func TestFailoverAsksOnlyWhileTheSourceOfABacklogResponds(t *testing.T) {
	t.Parallel()
	main, backup := startSites(t, testnode.Options{})
	main.create("orders")
	producer, value := main.client(), make([]byte, 900_000)
	for range 20 {
		rand.Read(value)
		main.send(producer, "orders", string(value))
	}
	backup.ok(dr + "--create --topics orders --throttle 10KB/s --source-bootstrap-server " + main.Addr)
	backup.eventually(dr+"--failover", "the source still responds")
	backup.fails(dr+"--failover --execute", "--promote copies them first", "add --yes")
	main.Kill(t)
	backup.ok(dr+"--failover --execute", "failed-over", "records that the source was seen to have")
}
