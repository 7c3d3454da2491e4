package samples

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"weir/test/harness/testnode"
)

// site runs the nodes of one setup on this machine.
type site struct {
	*testing.T
	dir       string
	addresses map[string]string // by the HOST:PORT that the setup names
	logs      []string
}

func newSite(t *testing.T) *site {
	t.Parallel()
	return &site{T: t, dir: testnode.TempDir(t), addresses: map[string]string{}}
}

func (s *site) check(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *site) read(path string) string {
	s.Helper()
	text, err := os.ReadFile(path)
	s.check(err)
	return string(text)
}

// localize gives each address a free loopback port, and the host a directory of its own.
func (s *site) localize(host, text string) string {
	text = strings.NewReplacer("://:", "://"+host+":", "0.0.0.0", host, "/var/lib", filepath.Join(s.dir, host)).Replace(text)
	return regexp.MustCompile(`[\w.]+:\d{4,5}\b`).ReplaceAllStringFunc(text, func(address string) string {
		if s.addresses[address] == "" {
			s.addresses[address] = "127.0.0.1:" + strconv.Itoa(testnode.FreePort(s))
		}
		return s.addresses[address]
	})
}

func (s *site) weir(args ...string) string {
	s.Helper()
	out := testnode.Weir(s, "", args...)
	if out.Code != 0 {
		s.Fatalf("weir %s: %+v", args, out)
	}
	return strings.TrimSpace(out.Stdout)
}

// launch runs a process until the test ends, and returns the file with its output.
func (s *site) launch(end os.Signal, env []string, args ...string) string {
	log, err := os.CreateTemp(s.dir, "log")
	s.check(err)
	defer log.Close()
	cmd := exec.Command(testnode.Binary(s), args...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(env, "HOME="+s.dir), log, log
	s.check(cmd.Start())
	s.Cleanup(func() {
		_ = cmd.Process.Signal(end) // it may have ended
		_ = cmd.Wait()              // it ends by that signal
	})
	return log.Name()
}

func (s *site) startNode(host, text string, formatArgs ...string) {
	file := filepath.Join(s.dir, host+".properties")
	s.check(os.WriteFile(file, []byte(s.localize(host, text)+"\n"+overruledLine+"\n"), 0o600))
	s.weir(append([]string{"storage", "format", "-c", file, "-t", testnode.ClusterID}, formatArgs...)...)
	s.logs = append(s.logs, s.launch(os.Kill, nil, "server", file))
}

// startThree starts the hosts NAME1 to NAME3 from the file of the first.
func (s *site) startThree(name, text string, formatArgs ...string) {
	own := regexp.MustCompile(`(node\.id=\d*|://` + name + `|listener=` + name + `)1`)
	for _, n := range []string{"1", "2", "3"} {
		s.startNode(name+n, own.ReplaceAllString(text, "${1}"+n), formatArgs...)
	}
}

func (s *site) sample(name string) string {
	return s.read("../../../packaging/config/" + name + ".properties")
}

// alarmPatience covers the slowest alarm, which needs two checks a minute apart.
const alarmPatience = 3 * time.Minute

func (s *site) awaitLine(text string) {
	s.Helper()
	for _, path := range s.logs {
		testnode.Until(s, alarmPatience, "the line "+text, func() error {
			log, err := os.ReadFile(path)
			if err == nil && !strings.Contains(string(log), text) {
				err = fmt.Errorf("%s has:\n%s", path, log)
			}
			return err
		})
	}
}

// startNotes are true while a cluster forms: the other voters are not up yet.
var startNotes = regexp.MustCompile("waiting for a leader of the metadata quorum|waits for voters that may have newer")

// wantNoAlarm uses the cluster as a newcomer would, and then reads the doctor's report and all logs.
// The nodes must have overruledLine.
func (s *site) wantNoAlarm(broker string) {
	s.wantOnlyAlarm(broker, "message.max.bytes=1000000", "is not in force: message.max.bytes=1000000 is stored")
}

// overruledLine repeats a default, so that a stored value can provoke an alarm on every node.
const overruledLine = "message.max.bytes=1048588"

// wantOnlyAlarm is wantNoAlarm with the cluster-wide setting that provokes an alarm, and that alarm's text.
func (s *site) wantOnlyAlarm(broker, setting, provoked string) {
	s.awaitLine("msg=serving")
	run := func(line string) string { return s.weir(strings.Fields(line + " --bootstrap-server " + broker)...) }
	run("topic create orders")
	run("produce orders tea")
	run("consume orders --group kitchen --from-beginning")
	s.wantNoFinding(broker)
	// This true alarm shows that each node has run its periodic checks.
	run("cluster set --yes " + setting)
	s.awaitLine(provoked)
	for _, path := range s.logs {
		for _, line := range regexp.MustCompile(`level=(WARN|ERROR).*`).FindAllString(s.read(path), -1) {
			if !strings.Contains(line, provoked) && !startNotes.MatchString(line) {
				s.Errorf("%s: %s", path, line)
			}
		}
	}
}

func (s *site) wantNoFinding(broker string) {
	out := testnode.Weir(s, "", "doctor", "--quick", "--output", "json", "--bootstrap-server", broker)
	var findings []struct{ Title, Why string }
	if err := json.Unmarshal([]byte(out.Stdout), &findings); err != nil || len(findings) == 0 && out.Code != 0 {
		s.Fatalf("%v: %+v", err, out)
	}
	for _, f := range findings {
		if strings.HasSuffix(f.Title, "% full") {
			s.Logf("a true finding about this machine: %s", f.Title)
		} else {
			s.Errorf("the doctor finds %+v", f)
		}
	}
}

func TestSingleSample(t *testing.T) {
	s := newSite(t)
	s.startNode("single", s.sample("single"), "--standalone")
	s.wantNoAlarm(s.addresses["127.0.0.1:9092"])
}

func TestCombinedSample(t *testing.T) {
	s := newSite(t)
	s.startThree("node", s.sample("combined"))
	s.wantNoAlarm(s.addresses["node1:9092"])
}

func TestDedicatedSamples(t *testing.T) {
	testnode.SkipIfShort(t)
	s := newSite(t)
	const line = "min.insync.replicas=2\n" // controllers do not look at overruledLine
	s.startThree("controller", s.sample("controller")+line)
	s.startThree("broker", s.sample("broker")+line)
	s.wantOnlyAlarm(s.addresses["broker1:9092"], "min.insync.replicas=3", "min.insync.replicas=3 is stored")
}

func TestFirstCluster(t *testing.T) {
	testnode.SkipIfShort(t)
	s := newSite(t)
	_, file, _ := strings.Cut(s.read("../../../docs/operate/cluster.md"), "```properties\n")
	file, _, _ = strings.Cut(file, "```")
	var voters []string
	for _, voter := range []string{"1@node1:9093", "2@node2:9093", "3@node3:9093"} {
		voters = append(voters, s.localize("", voter)+":"+s.weir("storage", "random-uuid"))
	}
	s.startThree("node", file, "--initial-controllers", strings.Join(voters, ","))
	s.wantNoAlarm(s.addresses["node1:9092"])
}

func TestCompose(t *testing.T) {
	testnode.SkipIfShort(t)
	s := newSite(t)
	var file struct {
		Services map[string]struct{ Environment map[string]string }
	}
	text := regexp.MustCompile(`\$\{\w+:-([^}]*)}`).ReplaceAllString(s.read("../../../packaging/compose/compose.yaml"), "$1")
	text = regexp.MustCompile(`localhost:(\d)9092`).ReplaceAllString(text, "weir$1:9094") // the published ports
	s.check(yaml.Unmarshal([]byte(text), &file))
	for host, service := range file.Services {
		env := []string{"KAFKA_MESSAGE_MAX_BYTES=1048588"} // overruledLine
		for name, value := range service.Environment {
			env = append(env, name+"="+s.localize(host, value))
		}
		s.logs = append(s.logs, s.launch(os.Kill, env, "server", "--from-env"))
	}
	s.wantNoAlarm(s.addresses["weir1:9094"])
}

func TestDemo(t *testing.T) {
	testnode.SkipIfShort(t)
	s := newSite(t)
	data := filepath.Join(s.dir, "demo")
	s.launch(os.Interrupt, nil, "demo", "--data", data, "--rate", "10", "--console-listen", "127.0.0.1:0")
	s.logs = []string{data + "/node-1/log", data + "/node-2/log", data + "/node-3/log"}
	s.awaitLine("msg=serving")
	file := s.read(data + "/node-1/server.properties")
	broker := regexp.MustCompile(`PLAINTEXT://([^,]+)`).FindStringSubmatch(file)[1]
	s.wantOnlyAlarm(broker, "min.insync.replicas=1", "one replica is enough for acks=all")
}
