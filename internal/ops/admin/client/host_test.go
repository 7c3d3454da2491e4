package client

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/internal/common/config"
)

func TestHostReadsOnlySmallRegularFiles(t *testing.T) {
	dir := t.TempDir()
	for name, size := range map[string]int{"small": 3, "large": config.MaxProvidedBytes + 1} {
		if err := os.WriteFile(filepath.Join(dir, name), make([]byte, size), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if data, err := Host().ReadFile(filepath.Join(dir, "small")); err != nil || len(data) != 3 {
		t.Error(data, err)
	}
	for name, want := range map[string]string{"large": "larger than", ".": "not a regular file", "missing": "no such file"} {
		if _, err := Host().ReadFile(filepath.Join(dir, name)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
