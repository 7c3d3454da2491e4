package main

import (
	"archive/tar"
	"io"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// entry is a file, directory or symbolic link.
type entry struct {
	kind  byte // tar.TypeReg, tar.TypeDir or tar.TypeSymlink
	mode  int64
	owner int
	data  []byte
	link  string
}

// tree holds entries by relative path. Parent directories are implied.
type tree map[string]entry

func file(data []byte) entry       { return entry{kind: tar.TypeReg, mode: 0o644, data: data} }
func executable(data []byte) entry { return entry{kind: tar.TypeReg, mode: 0o755, data: data} }
func symlink(to string) entry      { return entry{kind: tar.TypeSymlink, mode: 0o777, link: to} }

func directory(mode int64, owner int) entry {
	return entry{kind: tar.TypeDir, mode: mode, owner: owner}
}

// addSources copies the files that git tracks at each of the paths into dir, keeping the last element of the path.
func (r *release) addSources(files tree, dir string, paths ...string) error {
	for _, p := range paths {
		list, err := output(r.root, nil, "git", "ls-files", "-z", "--error-unmatch", p)
		if err != nil {
			return err
		}
		for name := range strings.SplitSeq(strings.TrimSuffix(list, "\x00"), "\x00") {
			data, err := os.ReadFile(filepath.Join(r.root, name))
			if err != nil {
				return err
			}
			files[path.Join(dir, path.Base(p), strings.TrimPrefix(name, p))] = file(data)
		}
	}
	return nil
}

// addLicenses adds what must accompany a binary.
func (r *release) addLicenses(files tree, dir string, p program) error {
	files[dir+"/THIRD-PARTY-LICENSES"] = file(p.licenses)
	for _, name := range []string{"LICENSE", "NOTICE"} {
		text, err := os.ReadFile(filepath.Join(r.root, name))
		if err != nil {
			return err
		}
		files[dir+"/"+name] = file(text)
	}
	return nil
}

// withParents returns a copy that lists every directory.
func (files tree) withParents() tree {
	all := maps.Clone(files)
	for name := range files {
		for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
			if _, ok := all[dir]; !ok {
				all[dir] = directory(0o755, 0)
			}
		}
	}
	return all
}

func (files tree) writeTar(w io.Writer, modified time.Time) error {
	all, out := files.withParents(), tar.NewWriter(w)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		e := all[name]
		if e.kind == tar.TypeDir {
			name += "/"
		}
		header := &tar.Header{
			Typeflag: e.kind, Name: name, Linkname: e.link, Size: int64(len(e.data)), Mode: e.mode, Uid: e.owner, ModTime: modified,
		}
		if err := out.WriteHeader(header); err != nil {
			return err
		}
		if _, err := out.Write(e.data); err != nil {
			return err
		}
	}
	return out.Close()
}
