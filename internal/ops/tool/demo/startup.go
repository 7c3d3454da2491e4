package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
)

// claimDir locks a demo's directory, and checks that data in it belongs to that many nodes. It must come before the nodes'
// settings are written: other ports would break a running demo, and other voters would split the metadata history.
func claimDir(dir string, nodes int) (io.Closer, error) {
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return nil, err
	}
	lock, err := vfs.OS().Lock(filepath.Join(dir, ".weir-demo-lock"))
	if errors.Is(err, vfs.ErrLocked) {
		return nil, fmt.Errorf("another demo is running in %s; end it, or give --data another directory", dir)
	}
	if err != nil {
		return nil, err
	}
	stored, err := countVoters(dir)
	if err == nil && stored != 0 && stored != nodes {
		err = fmt.Errorf("%s holds the data of a demo with --nodes %d; use that number, or give --data another directory", dir, stored)
	}
	if err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return lock, nil
}

// countVoters returns how many nodes the last demo in dir had, or 0 if there was none.
func countVoters(dir string) (int, error) {
	name := filepath.Join(dir, "node-1", settingsFile)
	text, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	settings, err := config.ParseSettings(name, text, nil)
	if err != nil {
		return 0, err
	}
	voters := 0
	for _, s := range settings {
		if s.Key == "controller.quorum.voters" {
			voters = strings.Count(s.Value, "@")
		}
	}
	if voters == 0 {
		return 0, fmt.Errorf("%s lacks controller.quorum.voters, so the number of nodes is unknown; give --data another directory", name)
	}
	return voters, nil
}

// awaitStart calls prepare, and ends it early if one of the nodes, which have all been started, exits.
func (c *cluster) awaitStart(ctx context.Context, prepare func(context.Context) error) error {
	watched, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	for _, x := range c.nodes {
		gone := x.gone
		go func() {
			select {
			case <-gone:
				cancel(x.explainExit())
			case <-watched.Done():
			}
		}()
	}
	err := prepare(watched)
	if err != nil && watched.Err() != nil && ctx.Err() == nil {
		return context.Cause(watched)
	}
	return err
}

// explainExit quotes the last line of the node's log, which has the error that ended it.
func (x *node) explainExit() error {
	log, err := os.ReadFile(x.log())
	if err != nil {
		return fmt.Errorf("node %d has exited: %w", x.id, err)
	}
	text := strings.TrimSpace(string(log))
	return fmt.Errorf("node %d has exited: %q", x.id, text[strings.LastIndexByte(text, '\n')+1:])
}
