package format

import (
	"strings"
	"testing"

	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/node/metadata/metalog"
)

func forRelease(t *testing.T, name string) func(*Options) {
	t.Helper()
	r, err := ParseRelease(name, false)
	if err != nil {
		t.Fatal(err)
	}
	return func(o *Options) { o.Release = &r }
}

func TestBootstrapFormFollowsRelease(t *testing.T) {
	for _, c := range []struct {
		release        string
		observer       bool
		file, snapshot bool
		level          string
	}{
		{"4.3", false, true, false, "metadata.version=30"},
		{"4.3", true, true, false, "metadata.version=30"},
		{"4.4-IV0", false, false, true, "metadata.version=31"},
		{"4.4", false, false, true, "metadata.version=33"},
		{"4.4", true, false, false, ""},
	} {
		fsys := memfs.New()
		if _, err := run(t, fsys, func(o *Options) { forRelease(t, c.release)(o); o.Quorum.Observer = c.observer }); err != nil {
			t.Fatal(err)
		}
		disk := fsys.Crash(nil)
		if exists(t, disk, "/x/a/bootstrap.checkpoint") != c.file || exists(t, disk, "/x/b/bootstrap.checkpoint") != c.file ||
			exists(t, disk, "/x/a/"+voterFile) != c.snapshot || exists(t, disk, "/x/b/"+voterFile) {
			t.Errorf("%+v: wrong files", c)
		}
		if got := append(levels(t, disk, "/x/a"), ""); got[0] != c.level {
			t.Errorf("%+v: %v", c, got)
		}
	}
}

func TestInterruptedFormatOfAnotherRelease(t *testing.T) {
	for _, c := range [][3]string{{"4.4", "4.3", "metadata.version=30"}, {"4.3", "4.4", "metadata.version=33"}} {
		fsys := memfs.New()
		for _, release := range c[:2] {
			if _, err := run(t, fsys, func(o *Options) { forRelease(t, release)(o); o.LogDirs = o.LogDirs[:1] }); err != nil {
				t.Fatal(err)
			}
			if err := fsys.Remove("/x/a/meta.properties"); err != nil {
				t.Fatal(err)
			}
		}
		if got := levels(t, fsys, "/x/a"); got[0] != c[2] {
			t.Errorf("%s, then %s: %v", c[0], c[1], got)
		}
		if !IsLeftover(fsys, "/x/a", metalog.PartitionDir) {
			t.Error("a container would refuse to format the directory again")
		}
		err := vfs.WriteFileAtomic(fsys, "/x/a/"+metalog.PartitionDir+"/quorum-state", nil)
		if err != nil || IsLeftover(fsys, "/x/a", metalog.PartitionDir) {
			t.Errorf("a used directory counts as empty (%v)", err)
		}
	}
}

func TestCheckLevels(t *testing.T) {
	for _, c := range []struct {
		name     string
		level    int16
		unstable bool
		want     string
	}{
		{"metadata.version", 33, false, ""},
		{"metadata.version", 34, true, ""},
		{"metadata.version", 34, false, "metadata.version 34 belongs to Apache Kafka 4.5 (4.5-IV0), and is newer than 4.4-IV2 (33)"},
		{"metadata.version", 35, false, "metadata.version 35 belongs to an Apache Kafka release newer than 4.4,"},
		{"share.version", 2, false, ""},
		{"share.version", 3, false, "share.version 3 belongs to an Apache Kafka release newer than 4.4,"},
		{"other.version", 1, false, ""},
	} {
		err := CheckLevels(Served(c.unstable), map[string]int16{c.name: c.level})
		if (err == nil) != (c.want == "") || err != nil && !strings.HasPrefix(err.Error(), c.want) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
