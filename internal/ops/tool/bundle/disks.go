package bundle

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"weir/internal/common/base/rng"
	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
	"weir/internal/node/metadata/format"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/ops/cli"
)

// ReplaceDisk formats the empty directories of an installed node, which then copies their content from the others.
// A node never does that by itself, because it cannot tell a new disk from one that is not mounted.
func ReplaceDisk(e *cli.Env, configDir string, now time.Time) error {
	s, err := findService(configDir)
	if err != nil {
		return err
	}
	installed, err := readLabel(configDir)
	if errors.Is(err, fs.ErrNotExist) {
		return failf(`for a node without a bundle, see "Replace a disk" in docs/operate/routine.md`,
			"no bundle is installed in %s", configDir)
	} else if err != nil {
		return err
	}
	d, err := readDisks(e, filepath.Join(configDir, settingsFile), installed.identity)
	if err != nil {
		return err
	}
	if len(d.empty) == 0 {
		return fmt.Errorf("no directory of this node is empty: %s", strings.Join(d.node.Dirs(), ", "))
	}
	if err := d.checkCanJoin(); err != nil {
		return err
	}
	if err := d.format(e, s, nil, now); err != nil {
		return err
	}
	s.printStart(e, configDir)
	return nil
}

// disks are a node's directories, each of which is either empty or formatted for it.
type disks struct {
	identity
	node  *config.Node
	empty []string
}

// readDisks refuses a directory that holds anything but the data of the given node.
func readDisks(e *cli.Env, settingsPath string, owner identity) (disks, error) {
	text, err := os.ReadFile(settingsPath)
	if err != nil {
		return disks{}, err
	}
	report := readSettings(settingsPath, text)
	if err := report.Err(); err != nil {
		return disks{}, err
	}
	for _, warning := range report.Warnings {
		e.Hint("%s", warning)
	}
	format.LocateMetadata(vfs.OS(), report.Static, report.Node)
	d := disks{identity: owner, node: report.Node}
	for _, dir := range d.node.Dirs() {
		meta, err := checkpoint.ReadMetaProperties(vfs.OS(), filepath.Join(dir, checkpoint.MetaFile))
		found := identity{meta.ClusterID, meta.NodeID}
		switch {
		case errors.Is(err, fs.ErrNotExist):
			d.empty = append(d.empty, dir)
			err = format.CheckEmpty(vfs.OS(), dir)
		case err == nil && found != owner:
			err = fmt.Errorf("%s holds the data of %s, and not of %s", dir, found, owner)
		}
		if err != nil {
			return disks{}, err
		}
	}
	return d, nil
}

// checkCanJoin refuses a controller that would wait forever for metadata.
func (d disks) checkCanJoin() error {
	if d.node.Controller && slices.Contains(d.empty, d.node.MetadataDir) && len(d.node.QuorumBootstrap) < 2 {
		return failf(`list the others in `+controllersKey+`, or see "Lost quorum" in docs/operate/recovery.md`,
			"this controller has no metadata, and knows no other from which to copy it")
	}
	return nil
}

// format formats the empty directories. Without a founding, the node can only join.
func (d disks) format(e *cli.Env, s service, first *founding, now time.Time) (err error) {
	if d.node.NodeID != d.NodeID {
		return fmt.Errorf("%s has node.id=%d, but this is %s", settingsFile, d.node.NodeID, d.identity)
	}
	if err := checkDirs(d.empty...); err != nil {
		return err
	}
	o := format.Options{
		FS: vfs.OS(), NowMs: now.UnixMilli(), Rand: rng.System(), IgnoreFormatted: true,
		ClusterID: d.ClusterID, NodeID: d.NodeID, LogDirs: d.node.LogDirs, MetadataDir: d.node.MetadataDir,
	}
	choice := format.Choice{None: d.node.Controller && first == nil}
	if first != nil {
		o.Scram = append(o.Scram, first.Admin.record())
		choice.Initial, err = format.ParseInitialControllers(first.Controllers)
		if err != nil {
			return fmt.Errorf("%s: %w", foundingFile, err)
		}
	}
	o.Quorum, err = format.QuorumFor(d.node, choice)
	if err != nil {
		return err
	}
	for _, dir := range d.empty {
		if err := s.makeDir(dir); err != nil {
			return err
		}
	}
	if err := s.runAs(func() error { return format.Format(o) }); err != nil {
		return err
	}
	e.Printf("Formatted %s.\n", strings.Join(d.empty, ", "))
	return nil
}
