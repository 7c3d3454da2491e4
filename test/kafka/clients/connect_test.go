package clients

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"weir/test/harness/testnode"
)

// connectVersion is the release of the worker and its connectors. connect-file 4.4.0 could not be downloaded, and a worker of
// 4.4.0 cannot load older file connectors.
const connectVersion = "4.3.1"

// connect starts a distributed worker of Kafka Connect and returns the address of its REST interface. The runtime comes with
// Apache Kafka's tools, the connectors for files from Maven.
func (x *trio) connect(dir string) (w *worker, rest string) {
	x.t.Helper()
	rest = "127.0.0.1:" + strconv.Itoa(testnode.FreePort(x.t))
	properties := strings.Join([]string{
		"bootstrap.servers=" + x.seeds(), "group.id=workers", "listeners=http://" + rest,
		"plugin.path=" + javaLibrary(x.t, "connect-file", connectVersion), "plugin.discovery=service_load",
		"key.converter=org.apache.kafka.connect.storage.StringConverter", "value.converter=org.apache.kafka.connect.storage.StringConverter",
		"config.storage.topic=connect-configs", "offset.storage.topic=connect-offsets", "status.storage.topic=connect-status",
		"offset.storage.partitions=3", "status.storage.partitions=3",
		"offset.flush.interval.ms=500", "scheduled.rebalance.max.delay.ms=0",
	}, "\n")
	file := filepath.Join(dir, "worker.properties")
	if err := os.WriteFile(file, []byte(properties), 0o644); err != nil {
		x.t.Fatal(err)
	}
	cmd := tool(x.t, "org.apache.kafka.connect.cli.ConnectDistributed", file)
	cmd.Env = append(cmd.Env, "KAFKA_VERSION="+connectVersion, "ORACLE_HOME=")
	w = startWorker(x.t, cmd, func(string) {})
	return w, rest
}

// connector has the worker run a connector with one task, and waits until that works.
func (x *trio) connector(rest, name string, config map[string]string) {
	x.t.Helper()
	config["tasks.max"] = "1"
	body, err := json.Marshal(map[string]any{"name": name, "config": config})
	if err != nil {
		x.t.Fatal(err)
	}
	testnode.Until(x.t, 2*crewPatience, "connector "+name, func() error {
		_, err := answer(http.Post("http://"+rest+"/connectors", "application/json", bytes.NewReader(body)))
		return err
	})
	testnode.Until(x.t, crewPatience, "the task of "+name, func() error {
		text, err := answer(http.Get("http://" + rest + "/connectors/" + name + "/status"))
		if err == nil && strings.Count(text, `"RUNNING"`) != 2 {
			err = fmt.Errorf("%s", text)
		}
		return err
	})
}

// answer reads an answer to its end; one that tells of a failure is an error.
func answer(res *http.Response, err error) (string, error) {
	if err != nil {
		return "", err
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if err == nil && res.StatusCode/100 != 2 {
		err = fmt.Errorf("%s: %s", res.Status, text)
	}
	return string(text), err
}
