package install

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestLinks(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "bin")
	link := func(exe string, want int) {
		t.Helper()
		made, err := Links(dir, exe, []string{"topics", "groups"})
		if err != nil || made != want {
			t.Errorf("%d links, %v", made, err)
		}
		if target, err := os.Readlink(filepath.Join(dir, "kafka-topics.sh")); err != nil || target != exe {
			t.Errorf("it leads to %s, %v", target, err)
		}
	}
	link("/opt/1/weir", 4)
	link("/opt/1/weir", 0)
	link("/opt/2/weir", 4)

	theirs := filepath.Join(dir, "kafka-configs.sh")
	if err := os.WriteFile(theirs, []byte("#!/bin/bash\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	made, err := Links(dir, "/opt/3/weir", []string{"topics", "configs"})
	var taken *Taken
	if !errors.As(err, &taken) || len(taken.Paths) != 1 || taken.Paths[0] != theirs || made != 0 {
		t.Errorf("%d links, %v", made, err)
	}
	if target, err := os.Readlink(filepath.Join(dir, "kafka-topics")); err != nil || target != "/opt/2/weir" {
		t.Errorf("a refused call changed a link: %s, %v", target, err)
	}
}
