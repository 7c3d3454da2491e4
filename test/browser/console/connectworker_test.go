package console

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/common/base/platform"
	"weir/test/harness/clientlib"
	"weir/test/harness/testnode"
)

const (
	connectVersion = "4.3.1"
	connectTimeout = 3 * time.Minute // a worker starts slowly on a busy machine

	connectTopic = "events"
	runningSink  = "events-archive"
	failingSink  = "events-export"
	sinkFailure  = "NoSuchFileException" // in the trace of failingSink's task
)

// connectWorker is a real worker of Kafka Connect, in distributed mode.
type connectWorker struct {
	t   *testing.T
	url string
	dir string
}

// startConnect runs a worker with two sinks of connectTopic until the test ends. It returns when the task of
// runningSink runs, and that of failingSink has failed because its folder is missing.
func startConnect(t *testing.T, cluster *testnode.Cluster) *connectWorker {
	t.Helper()
	w := &connectWorker{t: t, url: fmt.Sprint("http://127.0.0.1:", testnode.FreePort(t)), dir: t.TempDir()}
	w.launch(w.writeSettings(cluster))
	client := cluster.Client(t)
	_, err := kadm.NewClient(client).CreateTopic(t.Context(), 1, -1, nil, connectTopic)
	w.check(err)
	w.check(client.ProduceSync(t.Context(), &kgo.Record{Topic: connectTopic, Value: []byte("first")}).FirstErr())
	w.addSink(runningSink, "archive.txt")
	w.addSink(failingSink, "export/events.txt")
	w.awaitTask(runningSink, "RUNNING")
	w.awaitTask(failingSink, "FAILED")
	return w
}

// repair lets the task of failingSink succeed when it is next restarted.
func (w *connectWorker) repair() {
	w.t.Helper()
	w.check(os.Mkdir(filepath.Join(w.dir, "export"), 0o755))
}

func (w *connectWorker) check(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *connectWorker) writeSettings(cluster *testnode.Cluster) (file string) {
	const converter = "org.apache.kafka.connect.storage.StringConverter"
	lines := []string{
		"bootstrap.servers=" + bootstrap(cluster), "group.id=workers", "listeners=" + w.url,
		"key.converter=" + converter, "value.converter=" + converter, "plugin.discovery=service_load",
		"offset.storage.partitions=1", "status.storage.partitions=1", "offset.flush.interval.ms=500",
	}
	for _, store := range []string{"config", "offset", "status"} {
		lines = append(lines, store+".storage.topic=connect-"+store, store+".storage.replication.factor=-1")
	}
	if cluster.Secured != nil {
		login, err := os.ReadFile(cluster.Secured.ClientProperties(testnode.AdminUser))
		w.check(err)
		for line := range strings.Lines(string(login)) {
			lines = append(lines, line, "consumer."+line)
		}
	}
	file = filepath.Join(w.dir, "worker.properties")
	w.check(os.WriteFile(file, []byte(strings.Join(lines, "\n")), 0o600))
	return file
}

func (w *connectWorker) launch(settings string) {
	libraries := clientlib.JavaLibraries(w.t,
		clientlib.Artifact{Group: "org.slf4j", Name: "slf4j-simple", Version: "1.7.36"},
		clientlib.Artifact{Group: "org.apache.kafka", Name: "connect-runtime", Version: connectVersion},
		clientlib.Artifact{Group: "org.apache.kafka", Name: "connect-file", Version: connectVersion})
	cmd := exec.Command("java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx256m",
		"-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", filepath.Join(libraries, "*"),
		"org.apache.kafka.connect.cli.ConnectDistributed", settings)
	var log bytes.Buffer
	cmd.Stdout, cmd.Stderr = &log, &log
	wait, err := platform.StartChild(cmd)
	w.check(err)
	w.t.Cleanup(func() {
		if err := cmd.Process.Kill(); err != nil {
			w.t.Errorf("stopping the Connect worker: %v", err)
		}
		exit := wait()
		if w.t.Failed() {
			w.t.Logf("the log of the Connect worker (%v):\n%s", exit, &log)
		}
	})
}

// addSink creates a connector whose one task appends connectTopic to a file in the worker's folder.
func (w *connectWorker) addSink(name, file string) {
	w.t.Helper()
	settings, err := json.Marshal(map[string]string{
		"connector.class": "FileStreamSink", "topics": connectTopic, "file": filepath.Join(w.dir, file),
	})
	w.check(err)
	testnode.Until(w.t, connectTimeout, "creating the connector "+name, func() error {
		_, err := w.send(http.MethodPut, name, "/config", settings)
		return err
	})
}

// awaitTask waits until the worker reports a state, such as RUNNING, for a connector's task.
func (w *connectWorker) awaitTask(name, state string) {
	w.t.Helper()
	testnode.Until(w.t, connectTimeout, "the task of "+name+" is "+state, func() error {
		status, err := w.send(http.MethodGet, name, "/tasks/0/status", nil)
		if err == nil && !strings.Contains(status, `"state":"`+state+`"`) {
			return fmt.Errorf("its status is %s", status)
		}
		return err
	})
}

func (w *connectWorker) send(method, connector, path string, body []byte) (string, error) {
	address := w.url + "/connectors/" + url.PathEscape(connector) + path
	req, err := http.NewRequestWithContext(w.t.Context(), method, address, bytes.NewReader(body))
	w.check(err)
	req.Header.Set("Content-Type", "application/json")
	client := http.Client{Timeout: connectTimeout}
	resp, err := client.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if resp.StatusCode/100 != 2 {
		return "", fmt.Errorf("%s: %s", resp.Status, text)
	}
	return string(text), err
}
