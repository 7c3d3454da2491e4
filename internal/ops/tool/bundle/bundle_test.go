package bundle

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/ops/admin/profile"
	"weir/internal/ops/cli"
)

// site is a folder that stands for several machines. The host nodeN has the address 192.0.2.N.
type site struct {
	*testing.T
	dir     string
	now     time.Time
	output  strings.Builder
	serving string // the address of a running broker
}

func newSite(t *testing.T) *site { return &site{T: t, dir: t.TempDir(), now: time.Now()} }

func (s *site) path(parts ...string) string { return filepath.Join(s.dir, filepath.Join(parts...)) }

func (s *site) env() *cli.Env { return &cli.Env{Stdout: &s.output, Stderr: &s.output} }

func (s *site) network(machine string) Network {
	lookUp := func(_ context.Context, host string) ([]netip.Addr, error) {
		number, found := strings.CutPrefix(strings.TrimSuffix(host, ".example"), "node")
		ip, err := netip.ParseAddr("192.0.2." + number)
		if !found || err != nil {
			return nil, errors.New("no such host")
		}
		return []netip.Addr{ip}, nil
	}
	dial := func(_ context.Context, address string, _ *tls.Config) (net.Conn, error) {
		if address != s.serving {
			return nil, errors.New("connection refused")
		}
		conn, _ := net.Pipe()
		return conn, nil
	}
	return Network{LookUp: lookUp, DialTLS: dial, LocalAddresses: func() ([]net.Addr, error) {
		ips, err := lookUp(context.Background(), machine)
		return []net.Addr{&net.IPNet{IP: net.ParseIP(ips[0].String())}}, err
	}}
}

func (s *site) options(hosts ...string) Options {
	return Options{Dir: s.path("cluster"), Hosts: hosts, ValidFor: 100 * day, Network: s.network("node9"), Now: s.now}
}

func (s *site) init(change func(*InitOptions)) error {
	o := InitOptions{
		Options: s.options("node1", "node2", "node3"), ConfigDir: s.path("{host}"),
		Profile: "admin", Profiles: profile.Store{Dir: s.path("profiles")},
	}
	o.DataDirs = []string{s.path("{host}/a"), s.path("{host}/b")}
	if change != nil {
		change(&o)
	}
	return Init(s.Context(), s.env(), o)
}

func (s *site) install(bundle, machine string) error {
	o := InstallOptions{Bundle: s.path(bundle), NewCluster: true, Network: s.network(machine), Now: s.now}
	return Install(s.Context(), s.env(), o)
}

func (s *site) check(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *site) read(name string) string {
	s.Helper()
	text, err := os.ReadFile(s.path(name))
	s.check(err)
	return string(text)
}

func (s *site) write(name, text string) {
	s.check(os.MkdirAll(filepath.Dir(s.path(name)), 0o700))
	s.check(os.WriteFile(s.path(name), []byte(text), 0o600))
}

// snapshot returns every file and directory by its path.
func (s *site) snapshot() map[string]string {
	all := map[string]string{}
	s.check(fs.WalkDir(os.DirFS(s.dir), ".", func(name string, entry fs.DirEntry, err error) error {
		all[name] = ""
		if err == nil && !entry.IsDir() {
			all[name] = s.read(name)
		}
		return err
	}))
	return all
}

func (s *site) wantChanged(work func() error, want ...string) {
	s.Helper()
	before := s.snapshot()
	s.check(work())
	after := s.snapshot()
	var changed []string
	for name, text := range before {
		if now, found := after[name]; !found || now != text {
			changed = append(changed, name)
		}
	}
	slices.Sort(changed)
	if !slices.Equal(changed, want) {
		s.Errorf("changed %q, want %q", changed, want)
	}
}

func (s *site) wantRefusal(cause string, work func() error) {
	s.Helper()
	before := s.snapshot()
	err := work()
	if err == nil || !strings.Contains(err.Error(), cause) {
		s.Errorf("the error is %v, want %q", err, cause)
	}
	if !maps.Equal(before, s.snapshot()) {
		s.Errorf("the refusal %q has changed files", cause)
	}
}

func (s *site) readLeaf(name string) *x509.Certificate {
	pair, err := readPair(s.path(name), s.path(name))
	s.check(err)
	return pair.Leaf
}

func TestSecretsStayWithTheAdministrator(t *testing.T) {
	s := newSite(t)
	s.check(s.init(nil))
	s.check(s.install("cluster/node1", "node1"))
	password := regexp.MustCompile(`password="(.{26,})"`).FindStringSubmatch(s.read("cluster/admin.properties"))[1]
	key := strings.Split(s.read("cluster/ca.key"), "\n")[2]
	files := s.snapshot()
	files["output of the node"] = s.output.String()
	for name, text := range files {
		if strings.Contains(name, "node") && (strings.Contains(text, password) || strings.Contains(text, key)) {
			t.Errorf("%s has a secret", name)
		}
		info, err := os.Stat(s.path(name))
		if err == nil && strings.HasPrefix(name, "cluster") && info.Mode()&0o077 != 0 {
			t.Errorf("%s has the mode %v", name, info.Mode())
		}
	}
}

func TestInitRefusesMistakes(t *testing.T) {
	s := newSite(t)
	for cause, change := range map[string]func(*InitOptions){
		"cannot find the address of ndoe3": func(o *InitOptions) { o.Hosts[2] = "ndoe3" },
		"have the same address":            func(o *InitOptions) { o.Hosts[2] = "node1.example" },
		"the host node1 twice":             func(o *InitOptions) { o.Controllers = []string{"NODE1"} },
		"leave out the scheme and the":     func(o *InitOptions) { o.Hosts[0] = "node1:9092" },
		"separate hosts by spaces":         func(o *InitOptions) { o.Hosts = []string{"node1,node2"} },
		`"10.0.0.256" is not a host`:       func(o *InitOptions) { o.Hosts[0] = "10.0.0.256" },
		`"../x" is not a host`:             func(o *InitOptions) { o.Hosts[0] = "../x" },
		"node2 has no rack":                func(o *InitOptions) { o.Racks = []string{"node1=a"} },
		"node7 is not one of the hosts":    func(o *InitOptions) { o.Names = []string{"node7=x"} },
		"must be an absolute path":         func(o *InitOptions) { o.DataDirs = []string{"data"} },
		"two ports have the same":          func(o *InitOptions) { o.Ports = map[string]int{"client": 9093} },
		"the bundle depends on this key":   func(o *InitOptions) { o.Settings = []string{"super.users=User:x"} },
		"num.partition":                    func(o *InitOptions) { o.Settings = []string{"num.partition=3"} },
		"the authority is valid only":      func(o *InitOptions) { o.ValidFor = 40 * 365 * day },
		"ca.crt":                           func(o *InitOptions) { o.Certificates = s.dir },
	} {
		s.wantRefusal(cause, func() error { return s.init(change) })
	}
	s.check(s.init(func(o *InitOptions) { o.Hosts, o.NoHostCheck = []string{"elsewhere", "2001:db8::1"}, true }))
	s.wantRefusal("exists already and is not empty", func() error { return s.init(nil) })
	s.wantRefusal("the profile admin exists", func() error {
		return s.init(func(o *InitOptions) { o.Dir = s.path("second") })
	})
}

func TestControllersAreSpreadOverRacks(t *testing.T) {
	s := newSite(t)
	s.check(s.init(func(o *InitOptions) {
		o.Hosts = []string{"node1", "node2", "node3", "node4", "node5"}
		o.Racks = []string{"node1=a", "node2=a", "node3=b", "node4=b", "node5=c"}
	}))
	text := s.read("cluster/node2/server.properties")
	if !strings.Contains(text, "=node1:9093,node3:9093,node5:9093\n") {
		t.Error(text)
	}
}

func TestInstallTouchesNothingThatExists(t *testing.T) {
	s := newSite(t)
	s.check(s.init(nil))
	install := func() error { return s.install("cluster/node1", "node1") }
	s.wantRefusal("this bundle is for node1", func() error { return s.install("cluster/node1", "node2") })
	s.wantRefusal("must stay away from the nodes", func() error { return s.install("cluster", "node1") })

	s.write("node1/b/orders-0/0.log", "records")
	s.wantRefusal(`contains "orders-0"`, install)
	s.write("node1/b/meta.properties", "version=1\ncluster.id=other\nnode.id=1\n")
	s.wantRefusal("holds the data of node 1 of the cluster other", install)

	s.check(os.Rename(s.path("node1/b"), s.path("old")))
	former := "process.roles=broker,controller\nnode.id=1\nlisteners=PLAINTEXT://a:1,CONTROLLER://a:2\n" +
		"controller.listener.names=CONTROLLER\ncontroller.quorum.bootstrap.servers=a:2\nlog.dirs=" + s.path("old")
	s.write("node1/server.properties", former)
	s.wantRefusal("server.properties may be in use", install)

	s.check(os.RemoveAll(s.path("old")))
	s.wantChanged(install, "node1/server.properties")
	if !slices.Contains(slices.Collect(maps.Values(s.snapshot())), former) {
		t.Error("the former file was not kept")
	}
	s.wantChanged(install)
	s.write("node1/node.json", strings.Replace(s.read("node1/node.json"), `"nodeId": 1`, `"nodeId": 7`, 1))
	s.wantRefusal("this machine is node 7", install)
}

func TestRenewalReplacesOnlyKeys(t *testing.T) {
	s := newSite(t)
	s.check(s.init(nil))
	install := func() error { return s.install("cluster/node1", "node1") }
	s.check(install())
	s.check(os.CopyFS(s.path("stale"), os.DirFS(s.path("cluster/node1"))))
	s.write("node1/server.properties", s.read("node1/server.properties")+"broker.rack=${env:UNSET}\n")
	s.write("node1/ca.pem", s.read("node1/ca.pem")+"\n")
	s.check(errors.Join(os.RemoveAll(s.path("node1/a")), os.RemoveAll(s.path("node1/b")))) // not mounted

	s.now = s.now.Add(99 * day)
	o := s.options("node1")
	o.Names = []string{"balancer.example"}
	s.wantChanged(func() error { return Renew(s.env(), o) }, "cluster/cluster.json", "cluster/node1/node.pem")
	s.wantChanged(install, "node1/node.pem")
	if names := s.readLeaf("node1/node.pem").DNSNames; !slices.Equal(names, []string{"balancer.example", "node1"}) {
		t.Errorf("the names are %q", names)
	}
	if _, err := os.Stat(s.path("node1/b")); err == nil {
		t.Error("a renewal has formatted a directory")
	}
	s.wantChanged(func() error { return s.install("stale", "node1") })

	s.now = s.now.Add(2 * day)
	s.wantRefusal("certificate has expired", func() error { return s.install("cluster/node2", "node2") })
}

func TestReplacementsNeverFoundACluster(t *testing.T) {
	s := newSite(t)
	s.check(s.init(func(o *InitOptions) { o.Hosts = o.Hosts[:2] }))
	install := func() error { return s.install("cluster/node1", "node1") }
	replaceDisk := func() error { return ReplaceDisk(s.env(), s.path("node1"), s.now) }
	isFounder := func() bool {
		snapshots, err := filepath.Glob(s.path("node1/a/__cluster_metadata-0/*.checkpoint"))
		s.check(err)
		return slices.ContainsFunc(snapshots, func(path string) bool {
			return strings.Contains(s.read(strings.TrimPrefix(path, s.dir)), "node1")
		})
	}
	s.check(install())
	if !isFounder() {
		t.Error("the first controller has no voters")
	}
	s.wantRefusal("no directory of this node is empty", replaceDisk)
	s.check(os.RemoveAll(s.path("node1/b")))
	s.wantChanged(replaceDisk)
	s.read("node1/b/meta.properties")
	s.check(os.RemoveAll(s.path("node1/a")))
	s.wantRefusal("knows no other", replaceDisk)

	s.serving = "node2:9094"
	s.check(os.RemoveAll(s.path("node1")))
	s.wantRefusal("knows no other", install)
	s.check(AddNodes(t.Context(), s.env(), s.options("node3", "node4"), []string{"controller"}))
	s.check(install())
	if isFounder() {
		t.Error("a new machine has the first voters")
	}
}

func TestSilentBrokersAreNoSignOfANewCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.check(s.init(nil))
		o := InstallOptions{Bundle: s.path("cluster/node1"), Network: s.network("node1"), Now: s.now}
		install := func() error { return Install(t.Context(), s.env(), o) }
		s.wantRefusal("no broker of this cluster responds", install)

		var delay time.Duration
		o.Network.DialTLS = func(ctx context.Context, _ string, _ *tls.Config) (net.Conn, error) {
			select {
			case <-time.After(delay):
				conn, _ := net.Pipe()
				return conn, nil
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		}
		delay = time.Minute
		s.wantRefusal("no broker of this cluster responds", install)

		delay = 3 * time.Second
		s.check(install())
		if !strings.Contains(s.output.String(), "joins it as a replacement") {
			t.Error(s.output.String())
		}
	})
}

func TestAddedNodesGetTheirOwnIDs(t *testing.T) {
	s := newSite(t)
	s.check(s.init(nil))
	add := func(host string) error {
		env := &cli.Env{Stdout: new(strings.Builder)}
		return AddNodes(t.Context(), env, s.options(host), []string{"broker"})
	}
	s.wantChanged(func() error { return add("node4") }, "cluster/cluster.json")
	s.wantRefusal("the host node4 twice", func() error { return add("node4") })
	var crowd sync.WaitGroup
	for i := 5; i <= 12; i++ {
		crowd.Go(func() {
			if err := add(fmt.Sprint("node", i)); err != nil {
				t.Error(err)
			}
		})
	}
	crowd.Wait()
	if text := s.read("cluster/cluster.json"); !strings.Contains(text, `"id": 12`) {
		t.Error(text)
	}
}

func TestOwnCertificatesServeOnlyClients(t *testing.T) {
	s := newSite(t)
	company, err := newAuthority("company", s.now)
	s.check(err)
	s.write("own/ca.crt", string(encodeCertificates(company.Leaf.Raw)))
	supply := func(host, name string) {
		pair, err := issueCertificate(company, []string{name}, s.now, s.now.Add(day))
		s.check(err)
		key, err := encodeKey(pair)
		s.check(err)
		s.write("own/"+host+".key", string(key))
		s.write("own/"+host+".crt", string(encodeCertificates(pair.Leaf.Raw)))
	}
	init := func() error { return s.init(func(o *InitOptions) { o.Certificates = s.path("own") }) }
	supply("node1", "node1")
	supply("node2", "node2")
	supply("node3", "node2")
	s.wantRefusal("not node3", init)
	supply("node3", "node3")
	s.check(init())
	s.check(s.install("cluster/node3", "node3"))
	s.check(s.readLeaf("node3/client.pem").CheckSignatureFrom(company.Leaf))
	line := strings.Split(s.read("own/ca.crt"), "\n")[1]
	if strings.Contains(s.read("node3/ca.pem"), line) || !strings.Contains(s.read("cluster/admin.properties"), line) {
		t.Error("only clients should trust the company's authority")
	}
}
