package interop

import (
	"bytes"
	"encoding/base64"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"weir/test/harness/testnode"
)

// generated reports whether id is one that the cluster made up in this run. Every topic, directory and incarnation id is
// in its metadata log or in a meta.properties.
func (s *stage) generated(t *testing.T, id string) bool {
	t.Helper()
	raw, err := base64.RawURLEncoding.DecodeString(id)
	if err != nil {
		t.Fatal(err)
	}
	// Reserved ids are nearly all zeros, which any log contains.
	if id == testnode.ClusterID || bytes.Count(raw, []byte{0}) >= 14 {
		return false
	}
	for _, n := range s.nodes {
		for pattern, needle := range map[string][]byte{"__cluster_metadata-0/*.log": raw, "meta.properties": []byte(id)} {
			paths, err := filepath.Glob(filepath.Join(n.Dir, "*", pattern))
			if err != nil {
				t.Fatal(err)
			}
			for _, path := range paths {
				data, err := os.ReadFile(path)
				if err != nil && !errors.Is(err, fs.ErrNotExist) {
					t.Fatal(err)
				}
				if bytes.Contains(data, needle) {
					return true
				}
			}
		}
	}
	return false
}
