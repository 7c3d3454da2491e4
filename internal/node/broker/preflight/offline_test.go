package preflight

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
	"weir/internal/node/metadata/metalog"
)

func TestMetadataLogMayBeOnAFailedDisk(t *testing.T) {
	const controller = "process.roles=controller\nnode.id=1\nlisteners=C://127.0.0.1:1\n"
	for name, c := range map[string]struct {
		lines, entry string
		refused      bool
	}{
		"used first disk":   {controller, "orders-0", true},
		"first start":       {controller, "lost+found", false},
		"log on first disk": {controller, metalog.PartitionDir, false},
		"named directory":   {controller + "metadata.log.dir=FIRST\n", "orders-0", false},
		"broker":            {"process.roles=broker\nnode.id=2\n", "orders-0", false},
	} {
		first, failed := t.TempDir(), filepath.Join(t.TempDir(), "loop")
		if err := errors.Join(os.Symlink(failed, failed), os.Mkdir(filepath.Join(first, c.entry), 0o755)); err != nil {
			t.Fatal(err)
		}
		text := c.lines + "controller.listener.names=C\ncontroller.quorum.voters=1@127.0.0.1:1\nlog.dirs=FIRST," + failed
		file := config.Host{}.Check(config.Input{Text: []byte(strings.ReplaceAll(text, "FIRST", first))})
		if err := file.Err(); err != nil {
			t.Fatal(err)
		}
		d := Data{Static: file.Static, Node: file.Node, FS: vfs.OS(), Logger: slog.New(slog.DiscardHandler)}
		for _, err := range []error{d.Refuse(), errors.Join(d.Check()...)} {
			if (err != nil) != c.refused || c.refused && !strings.Contains(err.Error(), "which may hold it") {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}
