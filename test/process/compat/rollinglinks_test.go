package compat

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/load"
	"weir/test/harness/released"
	"weir/test/harness/testnode"
	"weir/test/harness/tierload"
)

// A cluster with a tiered topic and its mirror are upgraded in turns, so both run mixed versions at once.
func TestRollingUpgradeOfLinksAndTieredTopics(t *testing.T) {
	if !testnode.Full() {
		t.Skip("needs the released binary: set WEIR_FULL=1")
	}
	old, current, bucket := released.Binary(t), testnode.Binary(t), testnode.TempDir(t)
	props := tierload.Props(3)
	props["weir.remote.storage.url"] = "file://" + bucket
	source := startReleasedCluster(t, old, testnode.ClusterOptions{Props: props})
	backup := startReleasedCluster(t, old, testnode.ClusterOptions{ClusterID: otherClusterID})
	mirror := func(binary, args string) {
		mustRun(t, binary, append([]string{"mirror", "--bootstrap-server", backup.Node(1).Addr, "--name", "dr"}, strings.Fields(args)...)...)
	}
	l := tierload.Start(t, source, 3)
	mirror(old, "--create --topics .* --source-bootstrap-server "+source.Node(1).Addr)
	view := load.View{Client: backup.Client(t, kgo.MetadataMinAge(100*time.Millisecond)).Opts()}
	copied := l.Follow(view)
	awaitProgress := func() {
		l.AwaitOffload(t)
		copied.AwaitAcked(t)
		expectOffsetIsCopied(t, source, backup)
	}
	awaitProgress()
	if len(listSegments(t, bucket)) == 0 {
		t.Fatal("the release has uploaded nothing")
	}
	for i := range source.Nodes {
		for _, c := range []*testnode.Cluster{backup, source} {
			n := c.Nodes[i]
			awaitSafeToStop(t, n)
			n.Stop(t)
			l.AwaitCommits(t)
			copied.AwaitAcked(t)
			n.SetBinary(current)
			n.Start(t)
			awaitBalance(t, newAdmin(t, c))
			awaitProgress()
		}
	}
	l.Stop(t)
	l.Verify(t)

	mustRun(t, current, "topic", "create", "later", "-b", source.Node(1).Addr)
	testnode.Until(t, stepTimeout, "the link copies a new topic", func() error {
		if out := testnode.Weir(t, "", "topic", "describe", "later", "-b", backup.Node(1).Addr); out.Code != 0 {
			return errors.New(out.Stderr)
		}
		return nil
	})
	mirror(current, "--promote --quiet-period 100ms --timeout 2m --execute")
	ctx, cancel := context.WithTimeout(t.Context(), stepTimeout)
	defer cancel()
	_, err := l.Read(ctx, view, l.Acked())
	check(t, err)
	mustRun(t, current, "produce", "later", "promoted", "-b", backup.Node(1).Addr)

	mustRun(t, current, "topic", "delete", tierload.Topic, "--yes", "-b", source.Node(1).Addr)
	testnode.Until(t, stepTimeout, "the deletion of both versions' segments", func() error {
		if left := listSegments(t, bucket); len(left) > 0 {
			return fmt.Errorf("left: %v", left)
		}
		return nil
	})
}

// expectOffsetIsCopied moves a group to the source's end, and waits until it is there on the mirror too.
func expectOffsetIsCopied(t *testing.T, source, backup *testnode.Cluster) {
	from, to := newAdmin(t, source), newAdmin(t, backup)
	want := tierload.Offsets(t, from.ListCommittedOffsets)[0]
	var offsets kadm.Offsets
	offsets.AddOffset(tierload.Topic, 0, want, -1)
	check(t, from.CommitAllOffsets(t.Context(), "billing", offsets))
	testnode.Until(t, stepTimeout, "the link copies the group's offset", func() error {
		fetched, err := to.FetchOffsets(t.Context(), "billing")
		if got := fetched[tierload.Topic][0]; err == nil && got.At != want {
			return fmt.Errorf("got %+v, want %d", got, want)
		}
		return err
	})
}

func listSegments(t *testing.T, bucket string) []string {
	names, err := filepath.Glob(filepath.Join(bucket, tierload.Topic+"-*", "*", "*.log"))
	check(t, err)
	return names
}
