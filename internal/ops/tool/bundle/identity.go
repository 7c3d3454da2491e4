package bundle

import (
	"fmt"
	"os"
	"path/filepath"
)

// identity is what a bundle, an installed node and its formatted directories must agree on.
type identity struct {
	ClusterID string `json:"clusterId"`
	NodeID    int32  `json:"nodeId"`
}

func (i identity) String() string {
	return fmt.Sprintf("node %d of the cluster %s", i.NodeID, i.ClusterID)
}

// label says whose a bundle is. It is apart from the settings, so that no edit of those can hold up a renewal.
type label struct {
	identity
	Host      string `json:"host"`
	ConfigDir string `json:"configDir"`
}

func readLabel(dir string) (label, error) {
	var l label
	if err := readJSON(filepath.Join(dir, labelFile), &l); err != nil {
		return l, err
	}
	return l, checkDirs(l.ConfigDir)
}

// IsInstalled reports whether a directory has the files of a bundle.
func IsInstalled(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, labelFile))
	return err == nil
}
