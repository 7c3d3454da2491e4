//go:build linux && !portable

package network

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/wire"
)

func awaitDiskQueue(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !holds(); {
		if time.Now().After(deadline) {
			t.Fatalf("timed out waiting until %s", what)
		}
		time.Sleep(time.Millisecond) // with real sockets, no event shows that a goroutine waits
	}
}

func waitsForDisk() bool {
	stacks := make([]byte, 4<<20)
	return bytes.Contains(stacks[:runtime.Stack(stacks, true)], []byte("vfs.(*Queue).enter"))
}

func TestSendfileTakesDiskSlotButSlowPeerDoesNotKeepIt(t *testing.T) {
	const size = 1 << 30 // of holes, which are not cached
	f, err := vfs.Queued(vfs.OS()).Open(filepath.Join(t.TempDir(), "large"), os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		t.Fatal(err)
	}
	if err := f.Truncate(size); err != nil {
		t.Fatal(err)
	}
	file := vfs.NewShared(f)
	defer vfs.Region{File: file}.Release()
	regions := make(chan vfs.Region, 2)
	regions <- vfs.Region{File: file, N: 32 << 20}
	regions <- vfs.Region{File: file, Off: size - sendfileMin, N: sendfileMin}
	var l logs
	o := options(func(_ context.Context, _ *Conn, h wire.Header, _ []byte) wire.Response {
		file.Acquire()
		p := wire.NewFetchPartition(0)
		p.Regions = []vfs.Region{<-regions}
		topic := wire.FetchTopic{Topic: "t", Partitions: []wire.FetchPartition{p}}
		return &wire.FetchResponse{Version: h.Version, Topics: []wire.FetchTopic{topic}}
	}, &l)
	o.WriteTimeout, o.SendBuffer = time.Hour, 64<<10
	s := start(t, o)
	var held []*vfs.Queue
	for range max(32, runtime.GOMAXPROCS(0)) {
		held = append(held, vfs.BeginRead(f, 0, 1))
	}

	slow := dial(t, s)
	write(t, slow, fetch(1))
	awaitDiskQueue(t, "sendfile waits for a slot", waitsForDisk)
	held[0].Leave()
	awaitDiskQueue(t, "the slow peer is served", func() bool { return !waitsForDisk() })

	prompt := dial(t, s)
	write(t, prompt, fetch(2))
	wantAnswers(t, prompt, 2)
	if err := slow.Close(); err != nil {
		t.Error(err)
	}
}
