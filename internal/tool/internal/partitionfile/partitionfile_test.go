package partitionfile

import (
	"os"
	"path/filepath"
	"testing"
)

func TestLargeNumbers(t *testing.T) {
	path := filepath.Join(t.TempDir(), "p.json")
	if err := os.WriteFile(path, []byte(`{"topic":"t","partition":4294967296,"replicas":[4294967297],"offset":9007199254740993}`), 0o644); err != nil {
		t.Fatal(err)
	}
	o, err := Read(path)
	if err != nil {
		t.Fatal(err)
	}
	if p, err := o.Partition(); err == nil {
		t.Errorf("taken for %s", p)
	}
	if ids, err := o.Ints("replicas"); err == nil {
		t.Errorf("taken for %v", ids)
	}
	if n, err := o.Long("offset"); n != 9007199254740993 {
		t.Errorf("offset %d, %v", n, err)
	}
}
