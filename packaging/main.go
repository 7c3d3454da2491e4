// Packaging builds what `make dist` delivers: archives, deb and rpm packages, and their checksums.
// It also builds the files that the Dockerfile adds to Debian.
// It is a module of its own, so that Weir does not depend on the packaging libraries.
//
// The output depends only on the commit and the Go version: times, owners, modes and order are fixed.
package main

import (
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

const summary = "Event streaming server compatible with Apache Kafka"

// release is one run of this program. Its paths are absolute.
type release struct {
	root       string // the repository
	out        string
	work       string // temporary files
	hostBinary string // a weir that runs on this machine
	version    string
	maintainer string
	onlyLayer  bool
	time       time.Time
	sums       map[string][]byte // by file name in out
}

func main() {
	r := &release{sums: map[string][]byte{}}
	flag.StringVar(&r.root, "root", "..", "the repository")
	flag.StringVar(&r.out, "out", "../dist", "the output directory")
	flag.StringVar(&r.hostBinary, "weir", "../bin/weir", "a binary for this machine, which writes the man pages and completions")
	flag.StringVar(&r.version, "version", "", "the version, as packaging/version prints it")
	flag.StringVar(&r.maintainer, "maintainer", "The Weir authors", "the maintainer in deb and rpm packages")
	flag.BoolVar(&r.onlyLayer, "layer", false, "write only layer.tar, which the Dockerfile unpacks")
	flag.Parse()
	if err := r.run(flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, "packaging:", err)
		os.Exit(1)
	}
}

func (r *release) run(platforms []string) (err error) {
	if !regexp.MustCompile(`^[0-9]+(\.[0-9A-Za-z]+)*$`).MatchString(r.version) {
		return fmt.Errorf("version %q: want a number, then letters and digits separated by dots, such as 1.2.3", r.version)
	}
	for _, path := range []*string{&r.root, &r.out, &r.hostBinary} {
		if *path, err = filepath.Abs(*path); err != nil {
			return err
		}
	}
	if err := os.MkdirAll(r.out, 0o755); err != nil {
		return err
	}
	if r.work, err = os.MkdirTemp("", "weir-dist-"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(r.work)) }()

	if r.onlyLayer {
		return r.writeLayer()
	}
	return r.writeAll(platforms)
}

func (r *release) writeAll(platforms []string) error {
	targets, err := parseTargets(platforms)
	if err != nil {
		return err
	}
	if r.time, err = commitTime(r.root); err != nil {
		return err
	}
	for _, t := range targets {
		if err := r.writeTarget(t); err != nil {
			return fmt.Errorf("%s/%s: %w", t.os, t.arch, err)
		}
	}
	return r.writeChecksums()
}

// writeTarget writes the files of one platform.
func (r *release) writeTarget(t target) error {
	weir, err := r.compile(t, r.root, "./cmd/weir")
	if err != nil {
		return err
	}
	if err := r.writeArchive(t, weir); err != nil || t.os != "linux" {
		return err
	}
	return r.writePackages(t, weir)
}

// write creates a file in the output directory and records its checksum.
func (r *release) write(name string, fill func(io.Writer) error) error {
	path := filepath.Join(r.out, name)
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	sum := sha256.New()
	if err := errors.Join(fill(io.MultiWriter(f, sum)), f.Close()); err != nil {
		return errors.Join(fmt.Errorf("%s: %w", name, err), os.Remove(path))
	}
	r.sums[name] = sum.Sum(nil)
	fmt.Println(path)
	return nil
}

func (r *release) writeChecksums() error {
	return r.write("SHA256SUMS", func(w io.Writer) error {
		for _, name := range slices.Sorted(maps.Keys(r.sums)) {
			if _, err := fmt.Fprintf(w, "%x  %s\n", r.sums[name], name); err != nil {
				return err
			}
		}
		return nil
	})
}

func commitTime(root string) (time.Time, error) {
	text, err := output(root, nil, "git", "log", "-1", "--no-show-signature", "--format=%ct")
	if err != nil {
		return time.Time{}, err
	}
	seconds, err := strconv.ParseInt(text, 10, 64)
	return time.Unix(seconds, 0).UTC(), err
}

// output runs a command in dir with additional variables, and returns its trimmed standard output.
func output(dir string, env []string, args ...string) (string, error) {
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir, cmd.Env, cmd.Stderr = dir, append(os.Environ(), env...), os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w", strings.Join(args, " "), err)
	}
	return strings.TrimSpace(string(out)), nil
}
