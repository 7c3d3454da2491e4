package shell

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
	"weir/internal/ops/cli"
)

// load replays a file of the metadata log. Of a folder it takes the newest snapshot and what the log has behind it.
func load(path string) (*image.Image, error) {
	info, err := os.Stat(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil, cli.Failf("%s: there is no such file", path)
	}
	if err != nil {
		return nil, err
	}
	files := []string{path}
	if info.IsDir() {
		if files, err = inFolder(path); err != nil {
			return nil, err
		}
	}
	l := image.NewLoader(image.New())
	for i, file := range files {
		if err := replay(l, file, i == len(files)-1); err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		l.Publish()
	}
	return l.Published(), nil
}

// inFolder finds the metadata log in a log directory, or in its own.
func inFolder(dir string) ([]string, error) {
	if inner := filepath.Join(dir, "__cluster_metadata-0"); exists(inner) {
		dir = inner
	}
	logs, err := filepath.Glob(filepath.Join(dir, "*.log"))
	if err != nil {
		return nil, err
	}
	snapshots, err := filepath.Glob(filepath.Join(dir, "*-*.checkpoint"))
	if err != nil {
		return nil, err
	}
	if len(logs)+len(snapshots) == 0 {
		return nil, &cli.Failure{Text: dir + ": no metadata log", Hint: "it is in metadata.log.dir, or in the first of log.dirs, as __cluster_metadata-0", Code: 1}
	}
	if len(snapshots) == 0 {
		return logs, nil
	}
	newest := slices.Max(snapshots)
	end, _, _ := strings.Cut(filepath.Base(newest), "-")
	if len(logs) > 0 && strings.Trim(end, "0") == "" { // the snapshot of offset 0 holds bootstrap records, which the log replaces
		return logs, nil
	}
	first := len(logs) // the segment that the snapshot's end stands in
	for first > 0 && (first == len(logs) || filepath.Base(logs[first]) > end+".log") {
		first--
	}
	return append([]string{newest}, logs[first:]...), nil
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// replay reads a segment or a snapshot. Only the last segment may end in a batch that is cut off, as after a crash. Batches that
// a snapshot before holds already are passed over.
func replay(l *image.Loader, file string, last bool) error {
	rest, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	snapshot := filepath.Ext(file) == ".checkpoint"
	// Old versions wrote bootstrap.checkpoint with neither header nor footer: only a header promises a footer.
	whole := len(rest) > 0
	var content []records.Versioned
	var at image.Provenance
	for len(rest) > 0 {
		var b batch.Batch
		b, rest, err = batch.Next(rest)
		if errors.Is(err, batch.ErrShort) && last && !snapshot {
			break
		}
		if err != nil {
			return err
		}
		at = image.Provenance{Offset: b.LastOffset(), Epoch: b.LeaderEpoch(), TimestampMs: b.MaxTimestamp()}
		list, err := metadataOf(b)
		switch {
		case err != nil:
			return err
		case snapshot:
			content = append(content, list...)
			if hasControl(b, records.ControlSnapshotHeader) {
				whole = false
			}
			whole = whole || hasControl(b, records.ControlSnapshotFooter)
		case at.Offset > l.Published().Offset:
			if err := l.Replay(list, at); err != nil {
				return err
			}
		}
	}
	if !snapshot {
		return nil
	}
	if !whole {
		return errors.New("the snapshot is cut off: it has no footer record")
	}
	if end, epoch, ok := named(file); ok {
		at.Offset, at.Epoch = end-1, epoch
	}
	d := image.NewDelta(image.New())
	for _, v := range content {
		if err := d.Replay(v); err != nil {
			return err
		}
	}
	l.LoadImage(d.Apply(at))
	return nil
}

// named reads what a snapshot's name says: where it ends, and in which epoch.
func named(file string) (end int64, epoch int32, ok bool) {
	n, err := fmt.Sscanf(filepath.Base(file), "%020d-%010d.checkpoint", &end, &epoch)
	return end, epoch, n == 2 && err == nil
}

func metadataOf(b batch.Batch) ([]records.Versioned, error) {
	if b.IsControl() {
		return nil, nil
	}
	var out []records.Versioned
	for r, err := range b.Records(nil) {
		if err != nil {
			return nil, err
		}
		v, err := records.ParseMetadata(r.Value)
		if err != nil {
			return nil, fmt.Errorf("offset %d: %w", r.Offset, err)
		}
		out = append(out, v)
	}
	return out, nil
}

// hasControl says whether a batch holds a readable control record of a type.
func hasControl(b batch.Batch, want int16) bool {
	if !b.IsControl() {
		return false
	}
	for r, err := range b.Records(nil) {
		if err != nil {
			break
		}
		if got, err := records.ControlType(r.Key); err == nil && got == want {
			return true
		}
	}
	return false
}
