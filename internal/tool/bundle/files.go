package bundle

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"weir/internal/base/textfile"
	"weir/internal/base/vfs"
)

const (
	layoutFile          = "cluster.json"
	authorityKeyFile    = "ca.key"
	authorityFile       = "ca.pem"
	adminFile           = "admin.properties"
	settingsFile        = "server.properties"
	nodeKeyFile         = "node.pem"
	clientKeyFile       = "client.pem"
	clientAuthorityFile = "client-ca.pem"
	labelFile           = "node.json"
	foundingFile        = "founding.json"
)

// files are contents by relative path. Commands collect them first, so that an error changes nothing.
type files map[string][]byte

// access says who may read a file.
type access struct {
	file, dir fs.FileMode
	group     int // -1 keeps the user's own
}

var private = access{file: 0o600, dir: 0o700, group: -1}

// writeBelow writes the files in the order of their names, and the one named last after all others.
func (f files) writeBelow(dir, last string, a access) error {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(f)), func(name string) bool { return name == last })
	if f[last] != nil {
		names = append(names, last)
	}
	for _, name := range names {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), a.dir); err != nil {
			return err
		}
		if err := replaceFile(path, f[name], a); err != nil {
			return err
		}
	}
	return nil
}

// replaceFile lets a running node see either the old content or the new one, and nobody else any.
func replaceFile(path string, content []byte, a access) error {
	dir := filepath.Dir(path)
	f, err := os.CreateTemp(dir, ".new-*")
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	err = errors.Join(err, f.Chown(-1, a.group), f.Chmod(a.file), f.Sync(), f.Close())
	if err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return vfs.OS().SyncDir(dir)
}

func (f files) addJSON(name string, value any) error {
	text, err := json.MarshalIndent(value, "", "  ")
	f[name] = append(text, '\n')
	return err
}

func readJSON(path string, into any) error {
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	text, err := textfile.Decode(data)
	if err == nil {
		decoder := json.NewDecoder(strings.NewReader(text))
		decoder.DisallowUnknownFields()
		err = decoder.Decode(into)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}
