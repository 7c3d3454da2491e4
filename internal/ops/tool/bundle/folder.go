package bundle

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"weir/internal/ops/cli"
)

// Options are common to the commands that write bundles.
type Options struct {
	Dir          string   // the cluster's folder
	Hosts        []string // as typed
	Racks        []string // HOST=RACK
	Names        []string // NAME or HOST=NAME
	DataDirs     []string
	Certificates string // "" keeps the Layout's
	ValidFor     time.Duration
	NoHostCheck  bool

	Network Network
	Now     time.Time
}

// folder is a cluster's folder, with the files that a command is about to write there.
type folder struct {
	Options
	layout    Layout
	authority tls.Certificate
	pending   files
	firstEnd  time.Time // of the pending certificates
}

// changeFolder lets a function change the layout and add files, and then writes both.
func changeFolder(o Options, change func(*folder) error) error {
	f := &folder{Options: o, pending: files{}}
	// Two commands at once could give two nodes the same id.
	lock, err := os.Open(filepath.Join(o.Dir, authorityKeyFile))
	if errors.Is(err, fs.ErrNotExist) {
		return failf("give the folder that weir cluster init wrote with --dir",
			"%s is not a cluster's folder: it has no %s", o.Dir, authorityKeyFile)
	} else if err != nil {
		return err
	}
	defer lock.Close() //nolint:errcheck // only locked
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return fmt.Errorf("locking %s: %w", lock.Name(), err)
	}
	if err := readJSON(filepath.Join(o.Dir, layoutFile), &f.layout); err != nil {
		return err
	}
	f.authority, err = readPair(filepath.Join(o.Dir, authorityFile), lock.Name())
	if err != nil {
		return err
	}
	if err := change(f); err != nil {
		return err
	}
	return f.write()
}

func (f *folder) write() error {
	if err := f.pending.addJSON(layoutFile, f.layout); err != nil {
		return err
	}
	return f.pending.writeBelow(f.Dir, layoutFile, private)
}

// applyNames takes the options that decide what the certificates of some hosts say.
func (f *folder) applyNames(hosts []string) (err error) {
	if f.Certificates != "" {
		f.layout.Certificates, err = filepath.Abs(f.Certificates)
		if err != nil {
			return err
		}
	}
	return f.layout.addNames(f.Names, hosts)
}

// describeHosts applies the options to hosts that have just been added, and checks their names.
func (f *folder) describeHosts(ctx context.Context, hosts []string) error {
	err := errors.Join(checkDirs(f.DataDirs...), f.layout.setRacks(f.Racks, hosts), f.applyNames(hosts))
	if err != nil || f.NoHostCheck {
		return err
	}
	return f.Network.checkKnown(ctx, hosts)
}

// addBundle prepares all files of a node.
func (f *folder) addBundle(n Node) error {
	text, err := f.layout.renderSettings(n, nil)
	if err != nil {
		return err
	}
	name := filepath.Join(n.Host, settingsFile)
	report := readSettings(name, text)
	if err := report.Err(); err != nil {
		return err
	}
	// A warning means that a key is mistyped or has no effect.
	if len(report.Warnings) > 0 {
		return errors.New(report.Warnings[0].String())
	}
	f.pending[name] = text
	own := label{identity{f.layout.ClusterID, n.ID}, n.Host, n.expand(f.layout.ConfigDir)}
	return errors.Join(f.pending.addJSON(filepath.Join(n.Host, labelFile), own), f.addCertificates(n))
}

func (f *folder) addCertificates(n Node) error {
	if f.ValidFor <= 0 {
		return errors.New("--valid-for must be positive")
	}
	names := f.layout.listNames(n)
	pair, err := issueCertificate(f.authority, names, f.Now, f.Now.Add(f.ValidFor))
	if err != nil {
		return err
	}
	err = f.addKeystore(n, keystoreFiles{nodeKeyFile, authorityFile}, pair, encodeCertificates(f.authority.Leaf.Raw))
	if err != nil || f.layout.Certificates == "" || !n.Broker {
		return err
	}
	pair, authorities, err := readOwnCertificate(f.layout.Certificates, n.Host, names, f.Now)
	if err != nil {
		return failf("--certificates needs ca.crt, and for each broker HOST.key and HOST.crt with its intermediates",
			"%v", err)
	}
	f.pending[clientAuthorityFile] = authorities
	return f.addKeystore(n, keystoreFiles{clientKeyFile, clientAuthorityFile}, pair, authorities)
}

func (f *folder) addKeystore(n Node, store keystoreFiles, pair tls.Certificate, authorities []byte) (err error) {
	if f.firstEnd.IsZero() || pair.Leaf.NotAfter.Before(f.firstEnd) {
		f.firstEnd = pair.Leaf.NotAfter
	}
	f.pending[filepath.Join(n.Host, store.trust)] = authorities
	f.pending[filepath.Join(n.Host, store.keys)], err = encodeKeystore(pair)
	return err
}

// printSteps says how the bundles of some hosts get onto their machines.
func printSteps(e *cli.Env, dir string, hosts []string, flags ...string) {
	e.Println("Copy each bundle to its machine, and install it there:")
	for _, host := range hosts {
		args := strings.Join(append([]string{cli.Quote(host)}, flags...), " ")
		e.Printf("  %s:  sudo weir cluster install %s\n", cli.Quote(filepath.Join(dir, host)), args)
	}
}
