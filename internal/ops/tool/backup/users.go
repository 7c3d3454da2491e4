package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"weir/internal/addon/backup"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/metalog"
	"weir/internal/node/storage/checkpoint"
)

var errOtherMetadata = errors.New("--metadata-dir belongs to another cluster")

func readClusterID(fsys vfs.FS, dir string) (string, error) {
	if _, err := fsys.Stat(filepath.Join(dir, metalog.PartitionDir)); err != nil {
		return "", fmt.Errorf("--metadata-dir must be a node's metadata.log.dir, or the first of its log.dirs: %w", err)
	}
	meta, err := checkpoint.ReadMetaProperties(fsys, filepath.Join(dir, "meta.properties"))
	if err != nil {
		return "", fmt.Errorf("--metadata-dir: %w", err)
	}
	return meta.ClusterID, nil
}

// readUsers returns the SCRAM credentials in a node's metadata directory.
func readUsers(ctx context.Context, fsys vfs.FS, dir, clusterID string) ([]backup.User, error) {
	found, err := readClusterID(fsys, dir)
	if err != nil {
		return nil, err
	}
	if found != clusterID {
		return nil, fmt.Errorf("%w: it has the id %.100q, and the brokers have %q", errOtherMetadata, found, clusterID)
	}
	// A running node may be in the middle of an append, or delete a file that a new snapshot covers.
	const attempts = 10
	for attempt := 1; ; attempt++ {
		users, err := replayUsers(fsys, dir)
		if err == nil {
			return users, nil
		}
		if attempt == attempts || ctx.Err() != nil {
			return nil, fmt.Errorf("--metadata-dir: %w", err)
		}
		clock.Sleep(ctx, clock.System{}, 200*time.Millisecond)
	}
}

func replayUsers(fsys vfs.FS, dir string) ([]backup.User, error) {
	type key struct {
		name      string
		mechanism int8
	}
	users := map[key]backup.User{}
	err := metalog.Peek(fsys, dir, func(v records.Versioned) {
		switch r := v.Record.(type) {
		case *records.UserScramCredentialRecord:
			users[key{r.Name, r.Mechanism}] = backup.User{
				Name: r.Name, Mechanism: r.Mechanism, Iterations: r.Iterations,
				Salt: slices.Clone(r.Salt), StoredKey: slices.Clone(r.StoredKey), ServerKey: slices.Clone(r.ServerKey),
			}
		case *records.RemoveUserScramCredentialRecord:
			delete(users, key{r.Name, r.Mechanism})
		}
	})
	return slices.SortedFunc(maps.Values(users), func(a, b backup.User) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Mechanism, b.Mechanism))
	}), err
}
