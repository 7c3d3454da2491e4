package compat

import (
	"archive/zip"
	"bytes"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"weir/test/harness/testnode"
)

// A fixture is a cluster's directories as a release left them (NAME.zip) and what the release served from them (NAME.txt).
type fixture struct {
	release
	layout layout
	killed bool
}

type layout string

const (
	staticVoter  layout = "static"
	dynamicVoter layout = "dynamic"   // the voter set is in the metadata log
	zooKeeperEra layout = "zookeeper" // a controller with a zookeeper.properties, and a broker with zookeeper.connect

	// These hold only the state of one feature; see features_test.go.
	tiered      layout = "tiered"
	mirroring   layout = "mirror"
	converted   layout = "converted"
	deadLetters layout = "dead-letters"
	registry    layout = "registry"
	schemaForms layout = "schema-forms"
	lostTail    layout = "lost-tail"
	backedUp    layout = "backups"
	restoring   layout = "restoring"
	policies    layout = "policies"
	resumable   layout = "resumable"
	floors      layout = "floors"
	declared    layout = "declared"
	drained     layout = "drained"
	moving      layout = "moving"
	bounded     layout = "boundaries"
	watched     layout = "topic-uses"
	journaled   layout = "journal"
	powerCut    layout = "power-cut"
	requiring   layout = "requirements"
)

func (r release) fixtures() (all []fixture) {
	layouts := []layout{staticVoter, dynamicVoter}
	if r.extended() {
		layouts = append(layouts, zooKeeperEra)
	}
	for _, l := range layouts {
		all = append(all, fixture{r, l, false}, fixture{r, l, true})
	}
	return all
}

func (f fixture) name() string {
	if f.killed {
		return string(f.layout) + "-killed"
	}
	return string(f.layout) + "-clean"
}

const (
	maxInt32       = "2147483647"
	centuryMinutes = "52560000"
	centuryMs      = "3153600000000"
)

// props configures a broker on which nothing expires, however old the fixture is.
func (f fixture) props() map[string]string {
	props := map[string]string{
		"log.retention.ms":                      "-1",
		"log.roll.ms":                           centuryMs,
		"log.cleaner.delete.retention.ms":       centuryMs,
		"offsets.retention.minutes":             centuryMinutes,
		"group.consumer.session.timeout.ms":     "1800000",
		"group.consumer.max.session.timeout.ms": "1800000",

		// The limits for transactions cannot exceed 25 days, so the checks are put off instead.
		"transaction.abort.timed.out.transaction.cleanup.interval.ms": maxInt32,
		"transaction.remove.expired.transaction.cleanup.interval.ms":  maxInt32,

		"transaction.max.timeout.ms":           maxInt32,
		"log.cleaner.backoff.ms":               "50",
		"log.index.size.max.bytes":             "4096",
		"offsets.topic.num.partitions":         "2",
		"transaction.state.log.num.partitions": "2",
	}
	if f.extended() {
		maps.Copy(props, map[string]string{
			"group.share.session.timeout.ms":               "1800000",
			"group.share.max.session.timeout.ms":           "1800000",
			"group.share.assignment.interval.ms":           "0",
			"share.coordinator.state.topic.num.partitions": "1",
			"group.streams.session.timeout.ms":             "1800000",
			"group.streams.max.session.timeout.ms":         "1800000",
			"group.streams.assignment.interval.ms":         "0",
			"group.streams.initial.rebalance.delay.ms":     "0",
		})
	}
	return props
}

// A cluster is a fixture's broker and its controller, which are the same node except in a ZooKeeper-era cluster.
type cluster struct {
	fixture
	binary             string
	broker, controller *testnode.Node
	nodes              []*testnode.Node // the controller first
	saslAddr           string           // the broker's second listener; empty unless the release is extended
	extraDirs          []string         // archived with the log directories
}

const (
	chroot         = "/kafka"
	otherClusterID = "iyIG-Zt_SbKplMPq-psy3A"
)

func freeAddress(t *testing.T) string { return fmt.Sprintf("127.0.0.1:%d", testnode.FreePort(t)) }

func (f fixture) newCluster(t *testing.T, binary string) *cluster {
	c := &cluster{fixture: f, binary: binary}
	switch f.layout {
	case zooKeeperEra, converted:
		o := testnode.ZooKeeperEraOptions{Binary: binary, LogDirs: 2, Chroot: chroot, Props: f.props(), FirstPort: f.firstPort()}
		c.controller, c.broker = testnode.NewZooKeeperEra(t, o)
	case mirroring:
		c.broker = testnode.New(t, testnode.Options{Binary: binary, ClusterID: otherClusterID, Props: f.props()})
		c.controller = c.broker
	default:
		c.broker = testnode.New(t, testnode.Options{Binary: binary, Dynamic: f.layout == dynamicVoter, LogDirs: 2, Props: f.props()})
		c.controller = c.broker
	}
	c.nodes = slices.Compact([]*testnode.Node{c.controller, c.broker})
	c.controller.SetProp(t, "weir.metrics.listener", freeAddress(t))
	if f.extended() {
		c.secure(t)
	}
	if f.layout == tiered {
		c.addBucket(t)
	}
	if f.layout == backedUp || f.layout == restoring {
		c.addBackupDirs(t)
	}
	return c
}

// start passes args to the broker.
func (c *cluster) start(t *testing.T, args ...string) *session {
	if c.controller != c.broker {
		c.controller.Start(t)
	}
	c.broker.Start(t, args...)
	return c.connect(t)
}

func (c *cluster) connect(t *testing.T) *session {
	s := connect(t, c.broker)
	s.cluster = c
	return s
}

func (c *cluster) stop(t *testing.T) {
	for _, n := range slices.Backward(c.nodes) {
		n.Stop(t)
	}
}

// kill begins with the controller, which would otherwise fence the broker.
func (c *cluster) kill(t *testing.T) {
	for _, n := range c.nodes {
		n.Kill(t)
	}
}

// The record of a conversion names the node's directories, so an archive has a placeholder for their parent.
const (
	adoptionFile = ".weir-adopted"
	nodeDir      = "NODEDIR"
)

// restore returns a stopped cluster with a copy of the fixture's directories.
func (f fixture) restore(t *testing.T, binary string) *cluster {
	c := f.newCluster(t, binary)
	archive, err := zip.OpenReader(f.testdata(f.name() + ".zip"))
	check(t, err)
	for _, dir := range c.dirs() {
		files, err := fs.Sub(archive, filepath.Base(dir))
		check(t, err, os.RemoveAll(dir))
		check(t, os.CopyFS(dir, files))
		if record, err := fs.ReadFile(files, adoptionFile); err == nil {
			check(t, os.WriteFile(filepath.Join(dir, adoptionFile), bytes.ReplaceAll(record, []byte(nodeDir), []byte(filepath.Dir(dir))), 0o644))
		}
	}
	check(t, archive.Close())
	return c
}

func (c *cluster) dirs() (dirs []string) {
	for _, n := range c.nodes {
		dirs = append(dirs, n.LogDirs...)
	}
	return append(dirs, c.extraDirs...)
}

// save archives the directories of a stopped cluster.
func (c *cluster) save(t *testing.T) {
	var out bytes.Buffer
	archive := zip.NewWriter(&out)
	for _, dir := range c.dirs() {
		boot, files := c.bootSession(t, dir), os.DirFS(filepath.Dir(dir))
		check(t, fs.WalkDir(files, filepath.Base(dir), func(path string, entry fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			if entry.IsDir() {
				_, err := archive.Create(path + "/")
				return err
			}
			data, err := fs.ReadFile(files, path)
			check(t, err)
			if entry.Name() == adoptionFile {
				data = bytes.ReplaceAll(data, []byte(filepath.Dir(dir)), []byte(nodeDir))
			}
			if bytes.Contains(data, []byte(filepath.Base(filepath.Dir(dir)))) {
				t.Fatalf("%s holds a path of this machine", path)
			}
			if len(boot) > 0 {
				data = bytes.ReplaceAll(data, boot, []byte(earlierBoot))
			}
			w, err := archive.Create(path)
			check(t, err)
			_, err = w.Write(data)
			return err
		}))
	}
	check(t, archive.Close())
	check(t, os.WriteFile(c.testdata(c.name()+".zip"), out.Bytes(), 0o644))
}

// startWithSecondBroker starts the fixture's node and broker 2, which stays out of the archive.
func (f fixture) startWithSecondBroker(t *testing.T, binary string) (c *cluster, second *testnode.Node) {
	members := []testnode.Member{{LogDirs: 2}, {Roles: testnode.BrokerOnly}}
	pair := testnode.NewCluster(t, testnode.ClusterOptions{Members: members, Props: f.props()})
	for _, n := range pair.Nodes {
		n.SetBinary(binary)
		n.Wipe(t)
	}
	first := pair.Node(1)
	first.SetProp(t, "weir.metrics.listener", freeAddress(t))
	pair.Start(t)
	return &cluster{fixture: f, binary: binary, broker: first, controller: first, nodes: pair.Nodes[:1]}, pair.Node(2)
}
