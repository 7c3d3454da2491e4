package compat

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"weir/test/harness/released"
	"weir/test/harness/testnode"
)

// A release is a commit whose stored data later versions open.
type release struct {
	commit string
	format int // the version of its stored data
}

var releases = []release{
	{commit: "0b27501", format: 1},
	{commit: "d75e5c74", format: 2},
	{commit: "90783bea", format: 3},
	{commit: "c8268af1", format: 4},
	{commit: "7939d30f", format: 5},
	{commit: "afc371a1", format: 6},
	{commit: "03b32e28", format: 7},
	{commit: "49e06831", format: 8},
	{commit: "a66a74d0", format: 9},
}

func lastRelease() release { return releases[len(releases)-1] }

// extended reports whether the release has format version 2: security, share and streams state, ZooKeeper-era clusters and
// the hints that prove a killed broker intact.
func (r release) extended() bool { return r.format >= 2 }

// hasFormat3 reports whether the release has Kafka 4.4's levels, tiered buckets, mirror links, ZooKeeper exports and profiles.
func (r release) hasFormat3() bool { return r.format >= 3 }

// hasFormat4 reports whether the release stores schemas, losses, and leases in a bucket.
func (r release) hasFormat4() bool { return r.format >= 4 }

// hasFormat5 reports whether the release has backups, protections and rules for topics.
func (r release) hasFormat5() bool { return r.format >= 5 }

// hasFormat6 reports whether the release has resume points, merged backups, retention floors and ACLs for groups. Its
// restores keep their remaining work as holds. weir apply came with them.
func (r release) hasFormat6() bool { return r.format >= 6 }

// hasFormat7 reports whether the release stores drains, and records of the throttles that weir move has set.
func (r release) hasFormat7() bool { return r.format >= 7 }

// hasFormat9 reports whether the release syncs every record through a journal, and has topics that require schemas.
func (r release) hasFormat9() bool { return r.format >= 9 }

// skipVariantOfOldRelease keeps -short from growing by every variant of a test with each release.
func (r release) skipVariantOfOldRelease(t *testing.T) {
	t.Helper()
	if r != lastRelease() {
		testnode.SkipIfShort(t)
	}
}

var generate = flag.Bool("generate", false, "rewrite the testdata of the last release with its binary")

func TestMain(m *testing.M) {
	// The tests spend much of their time waiting for nodes. A -parallel on the command line overrides this.
	if err := flag.Set("test.parallel", fmt.Sprint(max(6, runtime.GOMAXPROCS(0)))); err != nil {
		panic(err)
	}
	m.Run()
}

func TestOtherTestsUseTheLastRelease(t *testing.T) {
	if last := lastRelease().commit; released.Last != last {
		t.Errorf("released.Last is %s, but the last release is %s", released.Last, last)
	}
}

func (r release) testdata(name string) string { return filepath.Join("testdata", r.commit, name) }

func (r release) readLines(t *testing.T, name string) []string {
	t.Helper()
	text, err := os.ReadFile(r.testdata(name))
	check(t, err)
	var lines []string
	for line := range strings.Lines(string(text)) {
		lines = append(lines, strings.TrimSuffix(line, "\n"))
	}
	return lines
}

func (r release) writeLines(t *testing.T, name string, lines []string) {
	t.Helper()
	check(t, os.MkdirAll(r.testdata(""), 0o755))
	var text []byte
	for _, line := range lines {
		text = fmt.Appendln(text, line)
	}
	check(t, os.WriteFile(r.testdata(name), text, 0o644))
}

func check(t *testing.T, errs ...error) {
	t.Helper()
	for _, err := range errs {
		if err != nil {
			t.Fatal(err)
		}
	}
}
