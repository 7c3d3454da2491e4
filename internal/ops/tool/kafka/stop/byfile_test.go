package stop

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestFindByFileMatchesOnlyThatControllersFile(t *testing.T) {
	one, two := t.TempDir(), t.TempDir()
	for _, dir := range []string{one, two} {
		if err := os.WriteFile(filepath.Join(dir, "zoo.cfg"), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	file := filepath.Join(one, "zoo.cfg")
	in := func(dir string) func() (string, error) { return func() (string, error) { return dir, nil } }
	got, err := findByFile(file, func() ([]process, error) {
		return []process{
			{1, []string{"weir", "zookeeper-server", "zoo.cfg"}, in(one)},
			{2, []string{"weir", "zookeeper-server", "zoo.cfg"}, in(two)},
			{3, []string{"zookeeper-server-start.sh", file}, in(two)},
			{4, []string{"java", "org.apache.zookeeper.server.quorum.QuorumPeerMain", file}, in(one)},
			{5, []string{"vi", file}, in(one)},
		}, nil
	})
	if want := []node{{pid: 1}, {pid: 3}}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}
