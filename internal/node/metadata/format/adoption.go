package format

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"weir/internal/common/base/vfs"
	"weir/internal/node/metadata/kraft"
	"weir/internal/node/storage/checkpoint"
)

// AdoptionFile holds a directory's Adoption.
const AdoptionFile = ".weir-adopted"

// Adoption records the conversion of a directory from ZooKeeper mode. It is written before any other change, and an undo
// removes it last. The conversion is complete once the metadata directory has a meta.properties of version 1.
type Adoption struct {
	Export     string            `json:"export"`
	Dirs       []string          `json:"dirs"`       // of the node, the metadata directory first
	Snapshot   kraft.Position    `json:"snapshot"`   // a metadata log that ends elsewhere has been part of the cluster
	Authorizer bool              `json:"authorizer"` // the cluster had ACLs or an authorizer
	HadMeta    bool              `json:"hadMeta"`    // there was a meta.properties, of which a copy is kept
	Stamped    map[string]string `json:"stamped"`    // by log, the topic id of each partition.metadata that the conversion writes
	// Replaced holds, by log, the topic id that such a file had before.
	Replaced map[string]string `json:"replaced,omitempty"`
}

// ErrDamagedAdoption is wrapped by the error for an AdoptionFile that cannot be parsed.
var ErrDamagedAdoption = errors.New("the record of the conversion from ZooKeeper mode is damaged")

// ReadAdoption returns nil for a directory whose conversion has not begun.
func ReadAdoption(fsys vfs.FS, dir string) (*Adoption, error) {
	path := filepath.Join(dir, AdoptionFile)
	text, err := vfs.ReadFile(fsys, path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	a := new(Adoption)
	if err := json.Unmarshal(text, a); err != nil || a.Export == "" || len(a.Dirs) == 0 {
		return nil, fmt.Errorf("%s: %w; if the node has run since, remove the file", path, ErrDamagedAdoption)
	}
	return a, nil
}

// WriteAdoption durably replaces a directory's record.
func WriteAdoption(fsys vfs.FS, dir string, a *Adoption) error {
	text, err := json.Marshal(a)
	if err != nil {
		return err
	}
	return vfs.WriteFileAtomic(fsys, filepath.Join(dir, AdoptionFile), append(text, '\n'))
}

// CheckAdoption refuses to start a node that is half converted, or that would ignore its cluster's ACLs.
func CheckAdoption(fsys vfs.FS, metadataDir string, hasAuthorizer bool) error {
	a, err := ReadAdoption(fsys, metadataDir)
	if a == nil {
		return err
	}
	switch meta, err := checkpoint.ReadMetaProperties(fsys, filepath.Join(metadataDir, checkpoint.MetaFile)); {
	case errors.Is(err, fs.ErrNotExist), err == nil && meta.Version == 0:
		return interrupted(metadataDir)
	case err != nil:
		return err
	case a.Authorizer && !hasAuthorizer:
		return fmt.Errorf("this node was converted from a ZooKeeper-mode cluster with ACLs, and without authorizer.class.name "+
			"every client could do everything. Set that key; to run without ACLs on purpose, remove %s", filepath.Join(metadataDir, AdoptionFile))
	}
	return nil
}

func interrupted(dir string) error {
	return refuse("%s: a conversion from ZooKeeper mode, or its undo, was interrupted; run weir adopt again with --convert or --undo", dir)
}
