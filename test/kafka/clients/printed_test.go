package clients

import (
	"crypto/tls"
	"crypto/x509"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"weir/internal/common/config"
	"weir/test/harness/gauge"
	"weir/test/harness/testnode"
)

var onlyClients = flag.String("clients", "", "a pattern for the clients that get printed settings, such as Sarama-prod")

const (
	printedPartitions = 3
	printedInterval   = 100 * time.Millisecond

	// The password shows whether each format keeps special characters.
	appUser, appPassword = "app", "a \"b\" 'c' \\n\\ #d=e:f;$g%41`é密<\\"
)

// printedFormats has the value of --client for each library, and a name for the file.
var printedFormats = map[gauge.Library]struct{ client, file string }{
	gauge.Java:        {"java", "java.properties"},
	gauge.Librdkafka:  {"confluent-kafka", "confluent.py"},
	gauge.FranzGo:     {"franz-go", "franz.go"},
	gauge.KafkaPython: {"kafka-python", "kafkapython.py"},
	gauge.Sarama:      {"sarama", "sarama.go"},
	gauge.KafkaGo:     {"kafka-go", "kafkago.go"},
	gauge.KafkaJS:     {"kafkajs", "kafkajs.js"},
}

// isQuick reports whether the manual promises that a library resumes within resumeLimit, also in transactions.
func isQuick(l gauge.Library) bool {
	return l == gauge.Java || l == gauge.Librdkafka || l == gauge.FranzGo || l == gauge.KafkaPython
}

// printedCluster is three nodes with default settings on their own hosts. Its clients have only what
// weir user settings prints.
type printedCluster struct {
	*meter
	dir     string    // of the commands
	env     []string  // makes the commands find the cluster
	user    []string  // the arguments of weir user settings that name the user
	options []kgo.Opt // let the test's own clients log in
}

func newPrintedCluster(t *testing.T, faulty bool) *printedCluster {
	dir := testnode.TempDir(t) // comes first, so that it is removed after the nodes have stopped
	cluster := testnode.NewCluster(t, testnode.ClusterOptions{
		Members: testnode.Nodes(3, testnode.Member{}), Hosts: true, Faulty: faulty,
		Unset: []string{
			"offsets.topic.replication.factor", "transaction.state.log.replication.factor",
			"transaction.state.log.min.isr", "group.initial.rebalance.delay.ms",
		},
	})
	c := &printedCluster{meter: &meter{Cluster: cluster, partitionCount: printedPartitions}, dir: dir}
	c.env = []string{"WEIR_CONFIG_DIR=" + filepath.Join(c.dir, "profiles")}
	for _, n := range c.Nodes {
		c.addrs = append(c.addrs, n.Addr)
	}
	return c
}

// startOpenCluster gives the commands one address, so the settings work after its death only if they name others.
func startOpenCluster(t *testing.T, faulty bool) *printedCluster {
	c := newPrintedCluster(t, faulty)
	c.env = append(c.env, "WEIR_BOOTSTRAP_SERVER="+c.addrs[0])
	c.Start(t)
	c.createTopics(t)
	return c
}

// startSecuredCluster runs the bundles of weir cluster init, with TLS, logins, ACLs and the schema registry.
func startSecuredCluster(t *testing.T) *printedCluster {
	c := newPrintedCluster(t, false)
	hosts := c.listHosts()
	place := []string{"--config-dir", c.dir + "/{host}", "--data-dir", c.dir + "/{host}/data"}
	c.runWeir(t, append(append([]string{"cluster", "init"}, hosts...), place...)...)
	for i, n := range c.Nodes {
		install := exec.Command("nsenter", "--net=/run/netns/"+strings.TrimSuffix(c.Hosts.HostName(n.ID), ".test"),
			testnode.Binary(t), "cluster", "install", "weir-cluster/"+hosts[i], "--new-cluster")
		c.runCommand(t, install)
		failOn(t, os.Rename(filepath.Join(c.dir, hosts[i], "server.properties"), n.Properties()))
		n.Launch(t)
	}
	testnode.Until(t, gapPatience, "all nodes serve", func() error {
		for _, n := range c.Nodes {
			if !strings.Contains(n.LogText(t), "msg=serving") {
				return fmt.Errorf("node %d does not", n.ID)
			}
		}
		return nil
	})
	c.env = append(c.env, "WEIR_PROFILE=admin", "PASSWORD="+appPassword)
	c.user = []string{appUser, "--password-env", "PASSWORD"}
	c.runWeir(t, append([]string{"user", "create"}, c.user...)...)
	c.runWeir(t, "acl", "allow", appUser, "all", "--yes", "--topic", "*", "--group", "*", "--transactional-id", "*")
	c.runWeir(t, "acl", "allow", appUser, "alter", "--yes", "--cluster") // lets the test elect leaders
	java, err := config.Properties("settings", c.runWeir(t, c.listArguments("java")...))
	failOn(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(java["ssl.truststore.certificates"]))
	c.options = []kgo.Opt{
		kgo.DialTLSConfig(&tls.Config{RootCAs: roots}),
		kgo.SASL(scram.Auth{User: appUser, Pass: appPassword}.AsSha512Mechanism()),
	}
	c.createTopics(t)
	return c
}

func (c *printedCluster) listHosts() (hosts []string) {
	for _, address := range c.addrs {
		host, _, _ := strings.Cut(address, ":")
		hosts = append(hosts, host)
	}
	return hosts
}

func (c *printedCluster) createTopics(t *testing.T) {
	c.options = append(c.options, kgo.ClientID("test"))
	quick := []kgo.Opt{kgo.MetadataMinAge(50 * time.Millisecond), kgo.RequestTimeoutOverhead(2 * time.Second)}
	c.admin = kadm.NewClient(c.Client(t, append(quick, c.options...)...))
	c.createTopic(t, gapTopic)
	c.createTopic(t, feedTopic)
}

func (c *printedCluster) runWeir(t *testing.T, args ...string) string {
	t.Helper()
	return c.runCommand(t, exec.Command(testnode.Binary(t), args...))
}

func (c *printedCluster) runCommand(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	cmd.Dir, cmd.Env, cmd.Stderr = c.dir, append(os.Environ(), c.env...), t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %v\n%s", cmd.Args, err, out)
	}
	return string(out)
}

func (c *printedCluster) listArguments(client string) []string {
	return append([]string{"user", "settings", "--client", client}, c.user...)
}

// printSettings returns the path of a library's settings.
func (c *printedCluster) printSettings(t *testing.T, l gauge.Library) string {
	path := filepath.Join(c.dir, printedFormats[l].file)
	c.runWeir(t, append(c.listArguments(printedFormats[l].client), "--file", path)...)
	return path
}

// startClients starts each library in each role, and waits until all work.
func (c *printedCluster) startClients(t *testing.T) {
	selected := regexp.MustCompile(*onlyClients)
	for _, l := range libraries {
		var roles []gauge.Role
		for _, role := range []gauge.Role{gauge.Producer, gauge.Consumer, gauge.Transactions} {
			if (role != gauge.Transactions || isQuick(l)) && selected.MatchString(fmt.Sprintf("%s-%s", l, role)) {
				roles = append(roles, role)
			}
		}
		if len(roles) > 0 {
			c.startLibrary(t, l, roles)
		}
	}
	c.startFeed(t, printedInterval, c.options...)
	c.awaitCalm(t)
}

func (c *printedCluster) startLibrary(t *testing.T, l gauge.Library, roles []gauge.Role) {
	file := c.printSettings(t, l)
	var program *exec.Cmd
	if filepath.Ext(file) == ".go" {
		program = installer().GoDriverWith(t, l, file)
	} else {
		program = gaugeProgram(t, l)
	}
	for _, role := range roles {
		spec := gauge.Spec{
			Library: l, Role: role, Name: fmt.Sprintf("%s-%s", l, role), Settings: []string{"file=" + file},
			Topic: gapTopic, Partitions: printedPartitions, Interval: printedInterval,
			Idempotent: l != gauge.KafkaGo && l != gauge.KafkaJS,
		}
		if role == gauge.Consumer {
			spec.Topic = feedTopic
		}
		cmd := exec.Command(program.Path, program.Args[1:]...)
		cmd.Env = program.Env
		c.gauges = append(c.gauges, gauge.Start(t, spec, cmd))
	}
}

// awaitCalm waits until the cluster is whole and all clients have caught up. No error may have reached them.
func (c *printedCluster) awaitCalm(t *testing.T) {
	t.Helper()
	c.lookAll(t)
	c.settle(t)
	time.Sleep(2 * time.Second) // lets the clients find the preferred leaders
	c.lookAll(t)
}

// checkStored requires every acknowledged record, and those of idempotent producers once.
func (c *printedCluster) checkStored(t *testing.T) {
	options := []kgo.Opt{kgo.SeedBrokers(c.addrs...), kgo.FetchIsolationLevel(kgo.ReadCommitted())}
	gauge.CheckStored(t, gapPatience, c.gauges, append(options, c.options...)...)
}
