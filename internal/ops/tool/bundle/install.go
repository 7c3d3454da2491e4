package bundle

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"weir/internal/ops/cli"
)

// ServiceConfigDir is where the systemd unit reads its settings.
const ServiceConfigDir = "/etc/weir"

// InstallOptions name a bundle.
type InstallOptions struct {
	Bundle      string
	NewCluster  bool // the operator says that the cluster has never run
	NoHostCheck bool

	Network Network
	Now     time.Time
}

// installation is a bundle on its way to a machine.
type installation struct {
	InstallOptions
	label
	env     *cli.Env
	service service
	files   files
}

// Install copies a bundle's files to their place, and formats the node's directories if all are empty.
// Where the bundle is installed already, it replaces only the keys that have been renewed.
func Install(ctx context.Context, e *cli.Env, o InstallOptions) (err error) {
	in := &installation{InstallOptions: o, env: e, files: files{}}
	if err := in.readBundle(); err != nil {
		return err
	}
	if !o.NoHostCheck {
		if err := o.Network.checkLocal(ctx, in.Host); err != nil {
			return err
		}
	}
	in.service, err = findService(in.ConfigDir)
	if err != nil {
		return err
	}
	installed, err := readLabel(in.ConfigDir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return in.installFirst(ctx)
	case err != nil:
		return err
	case installed.identity != in.identity:
		return failf("to give that node up, stop it, and move "+in.ConfigDir+" and its data directories away",
			"this machine is %s, but the bundle is for %s", installed.identity, in.identity)
	}
	return in.renewKeys()
}

func (in *installation) readBundle() error {
	entries, err := os.ReadDir(in.Bundle)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		if entry.IsDir() || entry.Name() == foundingFile {
			continue
		}
		in.files[entry.Name()], err = os.ReadFile(filepath.Join(in.Bundle, entry.Name()))
		if err != nil {
			return err
		}
	}
	if in.files[authorityKeyFile] != nil {
		return failf("copy only the folder that is named after this machine, and delete any other copy here",
			"%s is not a bundle: it has %s, which must stay away from the nodes", in.Bundle, authorityKeyFile)
	}
	for _, name := range []string{labelFile, settingsFile, nodeKeyFile} {
		if in.files[name] == nil {
			return fmt.Errorf("%s is not a complete bundle: it has no %s", in.Bundle, name)
		}
	}
	in.label, err = readLabel(in.Bundle)
	return err
}

func (in *installation) installFirst(ctx context.Context) error {
	for _, store := range in.listKeystores() {
		if err := in.checkKeystore(store, in.Bundle); err != nil {
			return err
		}
	}
	d, err := readDisks(in.env, filepath.Join(in.Bundle, settingsFile), in.identity)
	if err != nil {
		return err
	}
	saved, err := in.saveFormerSettings()
	if err != nil {
		return err
	}
	// An empty directory beside a formatted one may be a disk that is not mounted.
	if len(d.empty) == len(d.node.Dirs()) {
		first, err := in.findFounding(ctx, d)
		if err != nil {
			return err
		}
		if err := d.format(in.env, in.service, first, in.Now); err != nil {
			return err
		}
	}
	// The label comes last, so that an interrupted installation can be repeated.
	if err := in.files.writeBelow(in.ConfigDir, labelFile, in.service.access()); err != nil {
		return err
	}
	if saved != "" {
		in.env.Printf("The former %s is now %s.\n", settingsFile, saved)
	}
	in.env.Printf("Installed %s in %s.\n", in.identity, in.ConfigDir)
	in.service.printStart(in.env, in.ConfigDir)
	return nil
}

// saveFormerSettings makes way for the bundle's file. The package's sample may go, but not the file of a node that
// has data.
func (in *installation) saveFormerSettings() (savedAs string, err error) {
	path := filepath.Join(in.ConfigDir, settingsFile)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	} else if err != nil {
		return "", err
	}
	if _, err := readDisks(in.env, path, in.identity); err != nil {
		return "", failf("move that file away if no node needs it", "%s may be in use: %v", path, err)
	}
	name := settingsFile + in.Now.UTC().Format(".2006-01-02T150405Z")
	in.files[name] = text
	return filepath.Join(in.ConfigDir, name), nil
}

// findFounding returns nil for a node that joins. A first controller does so too once its cluster serves, because its
// machine is then a replacement, which must not start the cluster again.
func (in *installation) findFounding(ctx context.Context, d disks) (*founding, error) {
	first := new(founding)
	err := readJSON(filepath.Join(in.Bundle, foundingFile), first)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, d.checkCanJoin()
	} else if err != nil {
		return nil, err
	}
	conf, err := readClientTLS(in.Bundle)
	if err != nil {
		return nil, err
	}
	if in.Network.isAnyServing(ctx, first.Brokers, conf) {
		in.env.Println("The cluster runs already, so this node joins it as a replacement.")
		return nil, d.checkCanJoin()
	}
	// Silent brokers may be slow, cut off or down, so only the operator can say that the cluster is new.
	if !in.NewCluster {
		return nil, failf("add --new-cluster if it has never run; to replace a machine, first start the others",
			"no broker of this cluster responds at %s", strings.Join(first.Brokers, ", "))
	}
	return first, nil
}
