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

	"weir/internal/common/base/escape"
	"weir/internal/ops/admin/profile"
	"weir/internal/ops/cli"
)

// AddNodes writes the bundles of further nodes, with the changes that an operator has made to all the others.
func AddNodes(ctx context.Context, e *cli.Env, o Options, roles []string) error {
	template := Node{
		Broker:     slices.Contains(roles, "broker"),
		Controller: slices.Contains(roles, "controller"),
		DataDirs:   o.DataDirs,
	}
	if len(roles) == 0 || len(template.listRoles()) != len(roles) {
		return errors.New("--roles can be broker, controller or broker,controller")
	}
	var hosts, controllers, carried, left []string
	var added []Node
	err := changeFolder(o, func(f *folder) (err error) {
		controllers = f.layout.listAddresses("controller", isController)
		hosts, err = f.layout.addNodes(o.Hosts, template)
		if err != nil {
			return err
		}
		if err := errors.Join(f.checkOwnCertificates(), f.describeHosts(ctx, hosts)); err != nil {
			return err
		}
		others := f.layout.Nodes[:len(f.layout.Nodes)-len(hosts)]
		added = f.layout.Nodes[len(others):]
		for _, node := range added {
			if err := f.addBundle(node); err != nil {
				return err
			}
			carried, left, err = f.carryEdits(node, others)
			if err != nil {
				return err
			}
		}
		return f.updateControllers(controllers)
	})
	if err != nil {
		return err
	}
	for _, node := range added {
		e.Printf("%s.\n", node.describe())
	}
	if len(carried) > 0 {
		e.Printf("Carried over from the other bundles: %s.\n", escape.Text(strings.Join(carried, ", ")))
	}
	if len(left) > 0 {
		e.Hint("not carried over, because the other bundles differ or the value is meant for one node: %s; "+
			"check the new %s", escape.Text(strings.Join(left, ", ")), settingsFile)
	}
	printSteps(e, o.Dir, hosts)
	if template.Controller && len(controllers) == 1 {
		e.Hint("the running nodes know only one controller; copy the new %s to their files", controllersKey)
	}
	if template.Broker {
		e.Println("A new broker holds no replicas. When it runs, weir rebalance gives it some.")
	}
	return nil
}

// updateControllers puts new controllers into the other bundles, so that a replaced machine finds them.
// It leaves alone a list that somebody has edited, and a bundle that was deleted.
func (f *folder) updateControllers(former []string) error {
	line := func(addresses []string) []byte {
		return []byte(profile.Format(map[string]string{controllersKey: strings.Join(addresses, ",")}))
	}
	current := f.layout.listAddresses("controller", isController)
	if slices.Equal(former, current) {
		return nil
	}
	for _, host := range f.layout.listHosts() {
		name := filepath.Join(host, settingsFile)
		if f.pending[name] != nil {
			continue
		}
		text, err := os.ReadFile(filepath.Join(f.Dir, name))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return err
		}
		f.pending[name] = bytes.Replace(text, line(former), line(current), 1)
	}
	return nil
}

// Renew gives the bundles of some hosts, or of all, new keys and certificates.
func Renew(e *cli.Env, o Options) error {
	var hosts []string
	var firstEnd time.Time
	err := changeFolder(o, func(f *folder) error {
		all := f.layout.listHosts()
		wanted := o.Hosts
		if len(wanted) == 0 {
			wanted = all
		}
		var nodes []*Node
		for _, host := range wanted {
			node, err := f.layout.findNode(host, all)
			if err != nil {
				return err
			}
			nodes = append(nodes, node)
			hosts = append(hosts, node.Host)
		}
		if err := f.checkOwnCertificates(); err != nil {
			return err
		}
		if err := f.applyNames(hosts); err != nil {
			return err
		}
		for _, node := range nodes {
			if err := f.addCertificates(*node); err != nil {
				return err
			}
		}
		firstEnd = f.firstEnd
		return nil
	})
	if err != nil {
		return err
	}
	e.Printf("The first of the new certificates ends on %s.\n", firstEnd.Format(time.DateOnly))
	printSteps(e, o.Dir, hosts)
	e.Println("A running node uses them within seconds, without a restart.")
	return nil
}

// checkOwnCertificates refuses a change of authority, after which existing clients could not connect.
func (f *folder) checkOwnCertificates() error {
	if f.Certificates != "" && f.layout.Certificates == "" {
		return fmt.Errorf("--certificates: the clients of this cluster trust only its own authority, %s", authorityFile)
	}
	return nil
}
