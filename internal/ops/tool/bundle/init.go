package bundle

import (
	"context"
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"weir/internal/common/base/rng"
	"weir/internal/common/protocol/uuid"
	"weir/internal/ops/admin/profile"
	"weir/internal/ops/cli"
)

// InitOptions describe a new cluster.
type InitOptions struct {
	Options
	Controllers []string // dedicated ones; none makes some brokers controllers too
	ConfigDir   string
	Ports       map[string]int
	Settings    []string // KEY=VALUE
	Profile     string
	Profiles    profile.Store
}

// Init writes the folder of a new cluster, and saves the administrator's profile.
func Init(ctx context.Context, e *cli.Env, o InitOptions) error {
	if err := o.checkUnused(); err != nil {
		return err
	}
	f := &folder{Options: o.Options, pending: files{}}
	if err := f.layOut(ctx, o); err != nil {
		return err
	}
	admin, err := f.addCluster()
	if err != nil {
		return err
	}
	// The profile comes first, because it is the easier one to take back.
	if err := o.Profiles.Write(o.Profile, admin); err != nil {
		return err
	}
	if err := f.write(); err != nil {
		_, undoErr := o.Profiles.Delete(o.Profile)
		return errors.Join(err, undoErr)
	}
	f.printCluster(e, o.Profile)
	return nil
}

// checkUnused protects the keys and the password of an existing cluster, which cannot be made again.
func (o InitOptions) checkUnused() error {
	entries, err := os.ReadDir(o.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if len(entries) > 0 {
		return failf("weir cluster add-node extends a cluster; another cluster needs its own --dir",
			"%s exists already and is not empty", o.Dir)
	}
	_, err = o.Profiles.Read(o.Profile)
	switch {
	case err == nil:
		return failf("choose a name with --save-profile, or remove an unused one with weir profile delete "+o.Profile,
			"the profile %s exists already", o.Profile)
	case errors.Is(err, fs.ErrNotExist):
		return nil
	}
	return err
}

func (f *folder) layOut(ctx context.Context, o InitOptions) error {
	l := &f.layout
	l.ClusterID = uuid.Random(rng.System()).String()
	l.ConfigDir, l.DataDirs, l.Settings = o.ConfigDir, o.DataDirs, o.Settings
	if len(l.DataDirs) == 0 {
		return errors.New("--data-dir is empty")
	}
	if err := errors.Join(checkDirs(l.ConfigDir), l.setPorts(o.Ports)); err != nil {
		return err
	}
	if _, err := l.addNodes(o.Hosts, Node{Broker: true}); err != nil {
		return err
	}
	if _, err := l.addNodes(o.Controllers, Node{Controller: true}); err != nil {
		return err
	}
	if err := f.describeHosts(ctx, l.listHosts()); err != nil {
		return err
	}
	if len(o.Controllers) == 0 {
		l.chooseControllers()
	}
	return nil
}

// addCluster prepares all files of a new cluster, and returns the administrator's settings.
func (f *folder) addCluster() (admin map[string]string, err error) {
	f.authority, err = newAuthority(f.layout.ClusterID, f.Now)
	if err != nil {
		return nil, err
	}
	f.pending[authorityFile] = encodeCertificates(f.authority.Leaf.Raw)
	f.pending[authorityKeyFile], err = encodeKey(f.authority)
	if err != nil {
		return nil, err
	}
	password := rand.Text()
	first, err := newFounding(&f.layout, password)
	if err != nil {
		return nil, err
	}
	for _, node := range f.layout.Nodes {
		err = f.addBundle(node)
		if err == nil && node.Controller {
			err = f.pending.addJSON(filepath.Join(node.Host, foundingFile), first)
		}
		if err != nil {
			return nil, err
		}
	}
	trusted := f.pending[authorityFile]
	if f.layout.Certificates != "" {
		trusted = f.pending[clientAuthorityFile]
	}
	admin = f.layout.makeAdminSettings(password, trusted)
	f.pending[adminFile] = []byte(profile.Format(admin))
	return admin, nil
}

func (f *folder) printCluster(e *cli.Env, profileName string) {
	e.Printf("Wrote the cluster %s to %s.\n", f.layout.ClusterID, f.Dir)
	for _, node := range f.layout.Nodes {
		e.Printf("  %s\n", node.describe())
	}
	if len(f.layout.listAddresses("controller", isController)) < usualControllers {
		e.Hint("this cluster stops when a controller fails; it takes %d controllers to survive that", usualControllers)
	}
	printSteps(e, f.Dir, f.layout.listHosts(), "--new-cluster")
	e.Printf("When all nodes run, check the cluster:\n  weir doctor --profile %s\n", profileName)
	e.Printf("Keep %s secret, and make a backup of it. You need it to add nodes and to renew certificates.\n", f.Dir)
}
