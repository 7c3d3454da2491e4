package dumplog

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"weir/internal/ops/cli"
)

// FuzzFiles: whatever stands in a file, it is printed or refused.
func FuzzFiles(f *testing.F) {
	flags := []string{"--print-data-log", "--offsets-decoder", "--transaction-log-decoder", "--cluster-metadata-decoder", "--remote-log-metadata-decoder",
		"--share-group-state-decoder", "--index-sanity-check"}
	kinds := []string{".log", ".index", ".timeindex", ".txnindex", ".snapshot"}
	files, err := filepath.Glob("testdata/*/*")
	if err != nil {
		f.Fatal(err)
	}
	for i, name := range files {
		data, err := os.ReadFile(name)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(data, uint8(i), uint8(max(0, slices.Index(kinds, filepath.Ext(name)))))
	}
	f.Fuzz(func(t *testing.T, data []byte, flag, kind uint8) {
		dir := t.TempDir()
		file := filepath.Join(dir, "00000000000000000000"+kinds[int(kind)%len(kinds)])
		for _, name := range []string{filepath.Join(dir, "00000000000000000000.log"), file} {
			if err := os.WriteFile(name, data, 0o644); err != nil {
				t.Fatal(err)
			}
		}
		cli.Main(t.Context(), &cli.Env{Stdout: io.Discard, Stderr: io.Discard}, Command(), []string{"--files", file, flags[int(flag)%len(flags)]})
	})
}
