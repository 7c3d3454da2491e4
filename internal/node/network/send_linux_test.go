//go:build linux && !portable

package network

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/wire"
)

func TestCorkIsRemovedAndNeverFillsASmallSendBuffer(t *testing.T) {
	path := filepath.Join(t.TempDir(), "records")
	if err := os.WriteFile(path, make([]byte, sendfileMin), 0o644); err != nil {
		t.Fatal(err)
	}
	for buffer, want := range map[int][]bool{0: {true, false}, minCorkBuffer: {true, false}, minCorkBuffer - 1: nil} {
		f, err := vfs.OS().Open(path, os.O_RDONLY, 0)
		if err != nil {
			t.Fatal(err)
		}
		var corks []bool
		o := options(func(_ context.Context, c *Conn, h wire.Header, _ []byte) wire.Response {
			c.corkFn = func(fd uintptr) {
				corks = append(corks, c.op.cork)
				c.corkStep(fd)
			}
			p := wire.NewFetchPartition(0)
			p.Regions = []vfs.Region{{File: vfs.NewShared(f), N: sendfileMin}}
			return &wire.FetchResponse{Version: h.Version, Topics: []wire.FetchTopic{{Topic: "t", Partitions: []wire.FetchPartition{p}}}}
		}, new(logs))
		o.SendBuffer = buffer
		s := start(t, o)
		nc := dial(t, s)
		write(t, nc, fetch(1))
		wantAnswers(t, nc, 1)
		stop(t, s)
		if !slices.Equal(corks, want) {
			t.Errorf("send buffer of %d bytes: TCP_CORK was set to %v, want %v", buffer, corks, want)
		}
	}
}
