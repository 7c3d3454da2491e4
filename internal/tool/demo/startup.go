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

	"weir/internal/base/vfs"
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
	text, err := os.ReadFile(filepath.Join(dir, "node-1", settingsFile))
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	for line := range strings.Lines(string(text)) {
		if voters, ok := strings.CutPrefix(line, "controller.quorum.voters="); ok {
			return strings.Count(voters, "@"), nil
		}
	}
	return 0, err
}

// awaitStart calls prepare, and ends it early if one of the nodes, which have all been started, exits.
func (c *cluster) awaitStart(ctx context.Context, prepare func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	exited := make(chan *node, len(c.nodes))
	for _, x := range c.nodes {
		gone := x.gone
		go func() {
			select {
			case <-gone:
				exited <- x
				cancel()
			case <-ctx.Done():
			}
		}()
	}
	err := prepare(ctx)
	if err == nil || len(exited) == 0 {
		return err
	}
	return (<-exited).explainExit()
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
