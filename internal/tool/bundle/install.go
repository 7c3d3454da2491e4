package bundle

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"weir/internal/cli"
	"weir/internal/config"
)

// ServiceConfigDir is where the systemd unit reads its settings.
const ServiceConfigDir = "/etc/weir"

// InstallOptions name a bundle.
type InstallOptions struct {
	Bundle      string
	NoHostCheck bool

	Network Network
	Now     time.Time
}

// installation is a bundle on its way to a machine.
type installation struct {
	InstallOptions
	identity
	files     files // those still to be written
	node      *config.Node
	host      string
	configDir string
	// isRepeat is set if the machine has this node's settings already.
	isRepeat bool
	remarks  []string
}

// identity is what a bundle, an installed file and a formatted directory must agree on.
type identity struct {
	clusterID string
	nodeID    int32
}

func (i identity) String() string {
	return fmt.Sprintf("node %d of the cluster %s", i.nodeID, i.clusterID)
}

// Install copies a bundle's files to their place, and formats the node's directories if all are empty.
// Where the bundle is installed already, it replaces only the keys and certificates that have been renewed.
func Install(ctx context.Context, e *cli.Env, o InstallOptions) error {
	in := &installation{InstallOptions: o, files: files{}}
	if err := in.readBundle(); err != nil {
		return err
	}
	if !o.NoHostCheck {
		if err := o.Network.checkLocal(ctx, in.host); err != nil {
			return err
		}
	}
	service, err := findService(in.configDir)
	if err != nil {
		return err
	}
	if err := in.compareSettings(); err != nil {
		return err
	}
	if err := in.compareCertificates(); err != nil {
		return err
	}
	isEmpty, err := in.inspectDirs()
	if err != nil {
		return err
	}
	// The settings come last. With them, a node would join on empty directories, even if its cluster is new.
	if isEmpty {
		if err := in.formatDirs(service); err != nil {
			return err
		}
		e.Printf("Formatted %s.\n", strings.Join(listDirs(in.node), ", "))
	}
	if err := in.files.writeBelow(in.configDir, settingsFile, service.access()); err != nil {
		return err
	}
	in.printResult(e, service, isEmpty)
	return nil
}

func (in *installation) readBundle() error {
	entries, err := os.ReadDir(in.Bundle)
	if err != nil {
		return err
	}
	has := func(name string) bool {
		return slices.ContainsFunc(entries, func(entry fs.DirEntry) bool { return entry.Name() == name })
	}
	if has(authorityKeyFile) {
		return failf("copy only the folder that is named after this machine, and delete any other copy here",
			"%s is not a bundle: it has %s, which must stay away from the nodes", in.Bundle, authorityKeyFile)
	}
	if !has(settingsFile) {
		return fmt.Errorf("%s is not a bundle: it has no %s", in.Bundle, settingsFile)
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
	return in.readIdentity()
}

func (in *installation) readIdentity() error {
	path := filepath.Join(in.Bundle, settingsFile)
	report := readSettings(path, in.files[settingsFile])
	if err := report.Err(); err != nil {
		return err
	}
	for _, warning := range report.Warnings {
		in.remarks = append(in.remarks, warning.String())
	}
	in.node = report.Node
	in.identity = identity{report.Static.String(config.KeyClusterID), in.node.NodeID}
	in.host = slices.Concat(in.node.ControllerAddresses, in.node.Advertised)[0].Host
	keys := report.Static.String("ssl.keystore.location")
	if in.clusterID == "" || in.host == "" || filepath.Base(keys) != nodeKeyFile {
		return fmt.Errorf("%s needs %s, a host in advertised.listeners, and an ssl.keystore.location that ends in %s",
			path, config.KeyClusterID, nodeKeyFile)
	}
	in.configDir = filepath.Dir(keys)
	return checkDirs(append(listDirs(in.node), in.configDir)...)
}

// compareSettings decides what becomes of a server.properties that the machine has already.
func (in *installation) compareSettings() error {
	path := filepath.Join(in.configDir, settingsFile)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	report := readSettings(path, text)
	if err := report.Err(); err != nil {
		return failf("correct that file, or move it away if no node uses it",
			"cannot tell which node %s is for: %v", path, err)
	}
	installed := identity{report.Static.String(config.KeyClusterID), report.Node.NodeID}
	if installed == in.identity {
		if !bytes.Equal(text, in.files[settingsFile]) {
			in.remarks = append(in.remarks, path+" differs from the bundle's, and stays as it is")
		}
		in.isRepeat = true
		in.node = report.Node
		return in.keepInstalledFiles()
	}
	// The package's sample may go, but not the file of a node that has run.
	if _, err := in.findEmptyDirs(report.Node); err != nil {
		return fmt.Errorf("%s is in use: %w", path, err)
	}
	saved := settingsFile + in.Now.UTC().Format(".2006-01-02T150405Z")
	in.files[saved] = text
	in.remarks = append(in.remarks, "the former "+settingsFile+" is now "+filepath.Join(in.configDir, saved))
	return nil
}

// keepInstalledFiles spares what the operator may have changed on the machine, such as a second trusted authority.
func (in *installation) keepInstalledFiles() error {
	for name := range in.files {
		if name == nodeKeyFile || name == clientKeyFile {
			continue
		}
		_, err := os.Stat(filepath.Join(in.configDir, name))
		if err == nil {
			delete(in.files, name)
		} else if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// compareCertificates leaves out those of an outdated bundle, and checks that the node can use the others.
func (in *installation) compareCertificates() error {
	if err := in.compareCertificate(nodeKeyFile, authorityFile); err != nil {
		return err
	}
	if in.files[clientKeyFile] == nil {
		return nil
	}
	return in.compareCertificate(clientKeyFile, clientAuthorityFile)
}

func (in *installation) compareCertificate(name, trustName string) error {
	path, target := filepath.Join(in.Bundle, name), filepath.Join(in.configDir, name)
	pair, err := readPair(path, path)
	if err != nil {
		return err
	}
	old, err := readPair(target, target)
	if in.isRepeat && err == nil { // a file that cannot be read is replaced
		isOutdated := pair.Leaf.NotBefore.Before(old.Leaf.NotBefore)
		if isOutdated {
			in.remarks = append(in.remarks, target+" is newer than the bundle's, and stays as it is")
		}
		if isOutdated || pair.Leaf.Equal(old.Leaf) {
			delete(in.files, name)
			return nil
		}
	}
	trustPath := filepath.Join(in.Bundle, trustName)
	if in.isRepeat && in.files[trustName] == nil {
		trustPath = filepath.Join(in.configDir, trustName)
	}
	authorities, err := readAuthorities(trustPath)
	if err != nil {
		return err
	}
	if err := verify(pair, authorities, []string{in.host}, in.Now); err != nil {
		return failf("check this machine's clock and "+trustPath+"; weir cluster renew makes new certificates",
			"%s: %v", path, err)
	}
	return nil
}

func (in *installation) printResult(e *cli.Env, s service, isFormatted bool) {
	for _, remark := range in.remarks {
		e.Hint("%s", remark)
	}
	switch {
	case !in.isRepeat:
		e.Printf("Installed %s in %s.\n", in.identity, in.configDir)
	case len(in.files) == 0:
		e.Printf("The files in %s are up to date.\n", in.configDir)
	default:
		e.Printf("Renewed the files in %s. A running node uses them within seconds.\n", in.configDir)
	}
	if isFormatted || !in.isRepeat {
		e.Printf("Start the node:\n  %s\n", s.startCommand(filepath.Join(in.configDir, settingsFile)))
	}
}
