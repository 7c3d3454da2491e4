package bundle

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"weir/internal/common/base/textfile"
	"weir/internal/common/base/vfs"
	"weir/internal/node/metadata/format"
	"weir/internal/ops/admin/secretfile"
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
	group     int
}

var private = access{file: 0o600, dir: 0o700, group: secretfile.OwnGroup}

// writeBelow writes the files in the order of their names, and the one named last after all others.
func (f files) writeBelow(dir, last string, a access) error {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(f)), func(name string) bool { return name == last })
	if f[last] != nil {
		names = append(names, last)
	}
	if err := format.MakeDirWithMode(vfs.OS(), dir, a.dir); err != nil {
		return err
	}
	for _, name := range names {
		path := filepath.Join(dir, name)
		if err := format.MakeDirWithMode(vfs.OS(), filepath.Dir(path), a.dir); err != nil {
			return err
		}
		if err := secretfile.Replace(path, f[name], a.file, a.group); err != nil {
			return err
		}
	}
	return nil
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
