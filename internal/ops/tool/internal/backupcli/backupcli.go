// Package backupcli has what weir backup and weir restore share: opening a backup, and choosing one of its points.
package backupcli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"weir/internal/addon/backup"
	"weir/internal/addon/tier/backend"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/ops/cli"
	"weir/internal/ops/cli/amount"
)

// Place is where a backup is.
type Place struct {
	// URL is that of a store, or the path of a directory.
	URL string
	// StoreConfig is an optional file with the keys behind rsm.config.: credentials, compression and encryption.
	StoreConfig string
	// Create makes a missing directory, but not its parent, which may be a volume that is not mounted.
	Create bool
}

// Open returns the backup in a store that exists and accepts the credentials.
func Open(ctx context.Context, e *cli.Env, fsys vfs.FS, p Place) (*backup.Repository, error) {
	settings, err := parsePlace(p)
	if err != nil {
		return nil, cli.Failf("%v", err)
	}
	// A misspelled key could leave the backup unencrypted.
	if len(settings.Warnings) > 0 {
		return nil, cli.Failf("--store-config: %s", settings.Warnings[0].Message)
	}
	objects, o, err := settings.OpenStore(fsys)
	if err != nil {
		return nil, cli.Failf("%v", err)
	}
	for _, warning := range settings.Warnings {
		e.Noticef("%s", warning.Message)
	}
	if p.Create && settings.Directory() != "" {
		dir := filepath.Clean(settings.Directory())
		if err := checkOutsideLogDirs(fsys, dir); err != nil {
			return nil, cli.Failf("%v", err)
		}
		if err := createDirectory(fsys, dir); err != nil {
			return nil, cli.Failf("%v", err)
		}
	}
	r := backup.New(backup.Options{
		Store: objects, Prefix: o.Prefix, Name: settings.String(),
		Compress: o.Compress, Keys: o.Keys, Clock: clock.System{}, Patience: backup.DefaultPatience,
		OnRetry: func(err error) { e.Errorf("A request to the store keeps failing, and is repeated: %v", err) },
		OnNotAtomic: func(reason error) {
			e.Errorf("Warning: only the lease keeps two writers apart in this store, so never start a second "+
				"weir backup for this URL (%v).", reason)
		},
	})
	if err := r.Probe(ctx); err != nil {
		return nil, cli.Failf("%v", err)
	}
	return r, nil
}

func parsePlace(p Place) (*backend.Settings, error) {
	static, err := readStoreConfig(p.StoreConfig)
	if err != nil {
		return nil, fmt.Errorf("--store-config: %w", err)
	}
	location := p.URL
	first, _, _ := strings.Cut(location, "/")
	if location != "" && !strings.Contains(first, ":") {
		path, err := filepath.Abs(location)
		if err != nil {
			return nil, err
		}
		location = (&url.URL{Scheme: "file", Path: path}).String()
	}
	settings, err := backend.ParseURL(location, static)
	if _, inFile := config.AsError(err); err != nil && !inFile {
		return nil, fmt.Errorf("the backup's URL is invalid: %w", err)
	}
	return settings, err
}

func readStoreConfig(name string) (*config.Static, error) {
	var text []byte
	if name != "" {
		var err error
		if text, err = os.ReadFile(name); err != nil {
			return nil, err
		}
	}
	settings, err := config.ParseSettings(name, text, nil)
	if err != nil {
		return nil, err
	}
	for _, s := range settings {
		if !strings.HasPrefix(s.Key, "rsm.config.") && !strings.HasPrefix(s.Key, "config.providers") {
			return nil, fmt.Errorf("%s, line %d: the keys of a store begin with rsm.config", name, s.Line)
		}
	}
	static, _, err := config.Host{LookupEnv: os.LookupEnv, ReadFile: os.ReadFile}.Load(name, text, nil)
	return static, err
}

// checkOutsideLogDirs refuses a place that is lost with a node, and whose folders keep Apache Kafka from starting.
func checkOutsideLogDirs(fsys vfs.FS, dir string) error {
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := fsys.Stat(filepath.Join(dir, checkpoint.MetaFile)); err == nil {
			return fmt.Errorf("%s has a %s, so it is a node's log directory; keep the backup outside it",
				dir, checkpoint.MetaFile)
		}
	}
	return nil
}

// createDirectory gives access only to the user, because a backup holds all records and perhaps credentials.
func createDirectory(fsys vfs.FS, dir string) error {
	if _, err := fsys.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	parent := filepath.Dir(dir)
	if _, err := fsys.Stat(parent); err != nil {
		return fmt.Errorf("%s cannot be created; create or mount its parent first: %w", dir, err)
	}
	if err := fsys.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return fsys.SyncDir(parent)
}

// Choice holds the flags --at and --point. The zero value chooses the newest point.
type Choice struct {
	At     string
	Number int64
}

// Or chooses a number, which may be 0, unless the flags have chosen a point.
func (c Choice) Or(number int64) Choice { return cmp.Or(c, Choice{Number: number}) }

// ReadPoint returns the chosen point.
func ReadPoint(ctx context.Context, r *backup.Repository, c Choice, now time.Time) (*backup.Point, error) {
	history, err := r.ReadHistory(ctx)
	if err != nil {
		return nil, err
	}
	return c.Read(ctx, r, history, now)
}

// Read is ReadPoint for a caller that has listed the points.
func (c Choice) Read(
	ctx context.Context, r *backup.Repository, history *backup.History, now time.Time,
) (*backup.Point, error) {
	if c.At != "" && c.Number != 0 {
		return nil, cli.Failf("--at and --point both choose a point; give only one of them")
	}
	number := c.Number
	if number == 0 {
		var err error
		if number, err = findPoint(ctx, r, history, c.At, now); err != nil {
			return nil, err
		}
	}
	p, err := r.ReadPoint(ctx, number)
	if backup.AsDamage(err) != nil && !history.Has(number) {
		return nil, explainMissing(r, history, number)
	}
	if backup.AsDamage(err) != nil {
		return nil, cli.Failf("point %d of %s cannot be read: %v; choose one from weir backup list with --point",
			number, r, err)
	}
	return p, err
}

func explainMissing(r *backup.Repository, history *backup.History, number int64) error {
	const advice = "choose one from weir backup list with --point"
	switch newest := history.Newest(); {
	case history.IsEmpty():
		return explainEmpty(r)
	case number < 1 || number > newest:
		return cli.Failf("%s has no point %d, and its newest is %d; %s", r, number, newest, advice)
	}
	return cli.Failf("point %d of %s has expired or was deleted; %s", number, r, advice)
}

func explainEmpty(r *backup.Repository) error {
	return cli.Failf("%s has no point; give the URL that weir backup had as --to", r)
}

func findPoint(
	ctx context.Context, r *backup.Repository, history *backup.History, text string, now time.Time,
) (int64, error) {
	var at time.Time
	if text != "" {
		var err error
		if at, err = amount.Time(text, now); err != nil {
			return 0, cli.Failf("--at: %v", err)
		}
		if err := amount.CheckZone(text, now); err != nil {
			return 0, cli.Failf("--at: %v", err)
		}
	}
	if history.IsEmpty() {
		return 0, explainEmpty(r)
	}
	chosen, err := history.Choose(ctx, at)
	if errors.Is(err, backup.ErrNoPoint) {
		return 0, cli.Failf("%s has no point at or before %s; weir backup list shows their times", r, FormatTime(at))
	}
	if backup.AsDamage(err) != nil {
		return 0, cli.Failf("%v; choose a point with --point", err)
	}
	return chosen.Number, err
}

// FormatTime returns a time in a form that --at accepts.
func FormatTime(t time.Time) string { return t.UTC().Format(time.RFC3339) }
