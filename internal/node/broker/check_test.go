package broker_test

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/loggers"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/security/testcert"
	"weir/internal/node/broker"
	"weir/internal/node/metadata/format"
)

// sample describes a cluster with two brokers, whose listener is IN, and two controllers, whose listener is C.
type sample struct {
	in, c     string // the protocols
	lines     string
	dedicated bool // the controllers are nodes of their own, without settings for IN
	scram     bool // the nodes log in with SCRAM instead of PLAIN
	noUsers   bool // --add-scram is forgotten
	cert      testcert.Spec
	objection string // part of what the check says; "" for Go
}

const (
	plaintext   = "PLAINTEXT"
	withSASL    = "SASL_PLAINTEXT"
	openAccess  = withAuthorizer + "allow.everyone.if.no.acl.found=true\n"
	joIsSuper   = withAuthorizer + "super.users=User:jo;User:CN=jo\n"
	needsClient = "ssl.client.auth=required\n"
)

func samples() map[string]sample {
	const wrongPassword = `listener.name.in.plain.sasl.jaas.config=PlainLoginModule required username="jo" password="MARKER" user_jo="MARKER-2";`
	serverOnly := testcert.Spec{Usages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}
	return map[string]sample{
		"open authorizer":           {in: plaintext, c: plaintext, lines: openAccess},
		"controllers without login": {in: withSASL, c: plaintext, dedicated: true},
		"the same with ACLs":        {in: "SASL_SSL", c: withSASL, dedicated: true, lines: joIsSuper},
		"SCRAM":                     {in: withSASL, c: withSASL, scram: true, lines: joIsSuper},
		"mutual TLS":                {in: "SSL", c: "SSL", lines: joIsSuper + needsClient},

		"anonymous controllers":        {in: withSASL, c: plaintext, lines: joIsSuper, objection: "C: User:ANONYMOUS lacks CLUSTER_ACTION"},
		"anonymous brokers":            {in: "SSL", c: withSASL, lines: joIsSuper, objection: "IN: User:ANONYMOUS lacks CLUSTER_ACTION"},
		"another super user":           {in: withSASL, c: withSASL, lines: withAuthorizer + "super.users=User:admin", objection: "User:jo lacks"},
		"open authorizer with logins":  {in: withSASL, c: withSASL, lines: openAccess, objection: "a new quorum admits only super users"},
		"forgotten SCRAM user":         {in: withSASL, c: withSASL, scram: true, noUsers: true, objection: "--add-scram"},
		"wrong password":               {in: withSASL, c: plaintext, lines: wrongPassword, objection: "cannot use listener IN"},
		"certificate of another host":  {in: plaintext, c: "SSL", cert: testcert.Spec{Hosts: []string{"other.test"}}, objection: "127.0.0.1"},
		"certificate only for servers": {in: plaintext, c: "SSL", lines: needsClient, cert: serverOnly, objection: "usage"},
		"expired certificate":          {in: "SSL", c: plaintext, cert: testcert.Spec{NotAfter: time.Now().Add(-time.Hour)}, objection: "expired"},
	}
}

type sampleNode struct {
	file    string
	disk    *memfs.FS
	logs    logBuffer
	running *broker.Broker
}

// sampleCluster lists the controllers first.
type sampleCluster struct {
	nodes []*sampleNode
	login []kgo.Opt
}

func (s sample) format(t *testing.T) *sampleCluster {
	c, ca, voters := new(sampleCluster), testcert.NewCA(t, "ca"), findFreeAddresses(t, 2)
	mechanism, module, login := "PLAIN", "PlainLoginModule", plainLogin(marker)
	if s.scram {
		mechanism, module, login = "SCRAM-SHA-256", "ScramLoginModule", scram.Auth{User: "jo", Pass: marker}.AsSha256Mechanism()
	}
	s.cert.Name = "jo"
	if strings.HasPrefix(s.in, "SASL") {
		c.login = append(c.login, kgo.SASL(login))
	}
	if strings.HasSuffix(s.in, "SSL") {
		c.login = append(c.login, kgo.DialTLSConfig(&tls.Config{RootCAs: ca.Pool(), Certificates: []tls.Certificate{ca.Issue(s.cert).TLS()}}))
	}
	jaas := fmt.Sprintf(".%s.sasl.jaas.config=%s required username=jo password=MARKER user_jo=MARKER;\n", strings.ToLower(mechanism), module)
	common := fmt.Sprintf(`controller.listener.names=C
controller.quorum.voters=0@%s,1@%s
listener.security.protocol.map=C:%s,IN:%s
sasl.enabled.mechanisms=%[5]s
sasl.mechanism.controller.protocol=%[5]s
broker.session.timeout.ms=2000
broker.heartbeat.interval.ms=100
log.dirs=/data
listener.name.c%[6]s`, voters[0], voters[1], s.c, s.in, mechanism, jaas)
	for key, value := range ca.Settings(testcert.JKS, s.cert) {
		common += key + "=" + value + "\n"
	}
	asBroker := "inter.broker.listener.name=IN\nsasl.mechanism.inter.broker.protocol=" + mechanism + "\nlistener.name.in" + jaas + "listeners=IN://127.0.0.1:0"
	roles := []string{"broker,controller\n" + asBroker + ",C://" + voters[0], "broker,controller\n" + asBroker + ",C://" + voters[1]}
	if s.dedicated {
		roles = []string{"controller\nlisteners=C://" + voters[0], "controller\nlisteners=C://" + voters[1], "broker\n" + asBroker, "broker\n" + asBroker}
	}
	for id, role := range roles {
		n := &sampleNode{file: fmt.Sprintf("%snode.id=%d\nprocess.roles=%s\n%s", common, id, role, s.lines), disk: memfs.New()}
		_, node := settings(t, n.file)
		quorum, err := format.QuorumFor(node, format.Choice{})
		requireNil(t, err)
		o := format.Options{FS: n.disk, Rand: rand.Reader, ClusterID: sharedClusterID, NodeID: node.NodeID, LogDirs: node.LogDirs, Quorum: quorum}
		if s.scram && !s.noUsers {
			user, err := format.ParseScram("SCRAM-SHA-256=[name=jo,password=MARKER]", rand.Reader)
			requireNil(t, err)
			o.Scram = append(o.Scram, user)
		}
		requireNil(t, format.Format(o))
		c.nodes = append(c.nodes, n)
	}
	t.Cleanup(func() {
		c.kill()
		for _, n := range c.nodes {
			if t.Failed() {
				t.Log(n.logs.String())
			}
		}
	})
	return c
}

func requireNil(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// check returns the errors and risks of all nodes.
func (c *sampleCluster) check(t *testing.T) (said string) {
	for _, n := range c.nodes {
		o := broker.Options{FS: n.disk, Clock: clock.System{}, Loggers: loggers.New(slog.DiscardHandler, slog.LevelWarn)}
		o.Static, o.Node = settings(t, n.file)
		v := broker.Check(o, broker.Scope{Depth: broker.CheckData})
		for _, err := range slices.Concat(v.Errors, v.Risks) {
			said += err.Error() + "\n"
		}
	}
	return said
}

func (c *sampleCluster) start(t *testing.T) *kgo.Client {
	var starts sync.WaitGroup
	for _, n := range c.nodes {
		starts.Go(func() {
			var err error
			if n.running, err = startNode(t, n.file, n.disk, &n.logs); err != nil {
				t.Error(err)
			}
		})
	}
	if starts.Wait(); t.Failed() {
		t.FailNow()
	}
	client := newClient(t, c.nodes[len(c.nodes)-1].running, append(c.login, kgo.MetadataMinAge(50*time.Millisecond), kgo.UnknownTopicRetries(-1))...)
	t.Cleanup(client.Close)
	return client
}

func (c *sampleCluster) kill() {
	for _, n := range c.nodes {
		if n.running != nil {
			n.running.Kill()
			n.running = nil
		}
	}
}

func (c *sampleCluster) stop(t *testing.T) {
	for _, n := range slices.Backward(c.nodes) {
		ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
		if err := n.running.Shutdown(ctx); err != nil && ctx.Err() == nil { // the last voter has no quorum to ask
			t.Error(err)
		}
		cancel()
		n.running = nil
	}
}

func (c *sampleCluster) cutPower(*testing.T) {
	c.kill()
	for _, n := range c.nodes {
		n.disk = n.disk.Crash(nil)
	}
}

func TestGoImpliesServingAfterRestartAndPowerCut(t *testing.T) {
	t.Parallel()
	for name, s := range samples() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := s.format(t)
			for round, end := range []func(*testing.T){c.stop, c.cutPower, c.cutPower} {
				if said := c.check(t); (said == "") != (s.objection == "") || !strings.Contains(said, s.objection) || strings.Contains(said, marker) {
					t.Fatalf("before start %d, the check says %q; want %q", round, said, s.objection)
				} else if said != "" {
					return
				}
				client := c.start(t)
				if round == 0 {
					configs := map[string]*string{"min.insync.replicas": new("2"), "flush.messages": new("1")}
					_, err := kadm.NewClient(client).CreateTopic(t.Context(), 1, 2, configs, "orders")
					requireNil(t, err)
				}
				giveUp := time.AfterFunc(time.Minute, client.Close) // an idempotent producer outlasts its context
				r, err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).First()
				if giveUp.Stop(); err != nil || r.Offset != int64(round) {
					t.Fatalf("after start %d: offset %d, %v", round, r.Offset, err)
				}
				end(t)
			}
		})
	}
}

func TestCheckFindsAnACLThatLocksTheNodesOut(t *testing.T) {
	t.Parallel()
	for user, locked := range map[string]bool{"User:jo": true, "User:ANONYMOUS": false} {
		c := samples()["open authorizer"].format(t)
		rule := kadm.NewACLs().Clusters().ResourcePatternType(kadm.ACLPatternLiteral).Allow(user).AllowHosts("127.0.0.1").Operations(kadm.OpAll)
		_, err := kadm.NewClient(c.start(t)).CreateACLs(t.Context(), rule)
		requireNil(t, err)
		c.kill()
		if said := c.check(t); strings.Contains(said, "lacks CLUSTER_ACTION") != locked {
			t.Errorf("with an ACL for %s, the check says %q", user, said)
		}
	}
}

func TestCheckOfAListenerThatIsOnlyAdvertised(t *testing.T) {
	o := broker.Options{FS: memfs.New(), Clock: clock.System{}, Loggers: loggers.New(slog.DiscardHandler, slog.LevelWarn)}
	o.Static, o.Node = settings(t, `process.roles=controller
node.id=1
controller.listener.names=PROXY,C
listener.security.protocol.map=PROXY:SSL,C:PLAINTEXT
listeners=C://127.0.0.1:1
advertised.listeners=PROXY://127.0.0.1:2
controller.quorum.voters=1@127.0.0.1:2,2@127.0.0.1:3
log.dirs=/data`)
	if v := broker.Check(o, broker.Scope{Depth: broker.CheckKeys}); len(v.Errors)+len(v.Risks) > 0 || len(v.Unchecked) != 1 {
		t.Errorf("%+v", v)
	}
}

func TestCheckComparesCertificatesWithAdvertisedHosts(t *testing.T) {
	file := needsClient + `process.roles=broker
node.id=1
controller.listener.names=C
listener.security.protocol.map=SSL:SSL,C:PLAINTEXT,PLAINTEXT:PLAINTEXT
listeners=PLAINTEXT://127.0.0.1:1,SSL://127.0.0.1:2
controller.quorum.voters=2@127.0.0.1:3
log.dirs=/data
`
	spec := testcert.Spec{Name: "node", Hosts: []string{"right.test"}}
	for key, value := range testcert.NewCA(t, "ca").Settings(testcert.JKS, spec) {
		file += key + "=" + value + "\n"
	}
	for host, want := range map[string]int{"right.test": 0, "wrong.test": 1} {
		o := broker.Options{FS: memfs.New(), Clock: clock.System{}}
		o.Loggers = loggers.New(slog.DiscardHandler, slog.LevelWarn)
		o.Static, o.Node = settings(t, file+"advertised.listeners=PLAINTEXT://127.0.0.1:1,SSL://"+host+":2")
		v := broker.Check(o, broker.Scope{Depth: broker.CheckKeys})
		if len(v.Errors)+len(v.Risks) > 0 || len(v.WrongHosts) != want {
			t.Errorf("%s: %+v", host, v)
		}
	}
}
