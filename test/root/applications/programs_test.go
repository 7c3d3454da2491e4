package applications

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"weir/test/harness/clientlib"
	"weir/test/harness/testnode"
)

const (
	flinkVersion          = "2.2.1"
	flinkConnectorVersion = "5.0.0-2.2"
	connectVersion        = "4.3.1" // the file connectors of 4.4.0 could not be downloaded
)

// commands holds each application's command line, without its own arguments.
type commands struct{ flink, streams, connect, librdkafka []string }

// TestInstall downloads and compiles the applications. It runs first, because the other tests have no network.
func TestInstall(t *testing.T) { install(t) }

func install(t *testing.T) commands {
	logger := clientlib.Artifact{Group: "org.slf4j", Name: "slf4j-simple", Version: "1.7.36"}
	flink := clientlib.JavaLibraries(t, logger,
		clientlib.Artifact{Group: "org.apache.flink", Name: "flink-clients", Version: flinkVersion},
		clientlib.Artifact{Group: "org.apache.flink", Name: "flink-connector-base", Version: flinkVersion},
		clientlib.Artifact{Group: "org.apache.flink", Name: "flink-connector-kafka", Version: flinkConnectorVersion})
	streams := clientlib.JavaLibraries(t, logger,
		clientlib.Artifact{Group: "org.apache.kafka", Name: "kafka-streams", Version: clientlib.JavaVersion})
	connect := clientlib.JavaLibraries(t, logger,
		clientlib.Artifact{Group: "org.apache.kafka", Name: "connect-runtime", Version: connectVersion},
		clientlib.Artifact{Group: "org.apache.kafka", Name: "connect-file", Version: connectVersion})
	python := clientlib.Installer{MayDownload: true}.Python(t, "confluent-kafka=="+clientlib.LibrdkafkaVersion)
	return commands{
		flink:   clientlib.JavaProgram(t, flink, "FlinkCopy", []string{"testdata/FlinkCopy.java"}).Args,
		streams: clientlib.JavaProgram(t, streams, "StreamsCount", []string{"testdata/StreamsCount.java"}).Args,
		connect: []string{
			"java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx256m", "-cp", filepath.Join(connect, "*"),
			"org.apache.kafka.connect.cli.ConnectDistributed",
		},
		librdkafka: []string{python, "testdata/transfers.py"},
	}
}

// program is one application's process.
type program struct {
	args   []string
	log    string
	cmd    *exec.Cmd
	exited chan struct{}
}

func (r *rig) startApplications(c commands) {
	r.addProgram("flink", c.flink, r.servers)
	r.addProgram("streams", c.streams, r.servers, filepath.Join(r.dir, "state"))
	r.addProgram("librdkafka", c.librdkafka, r.servers, r.sourceFile())
	r.startConnect(c.connect)
}

func (r *rig) addProgram(name string, command []string, args ...string) {
	p := &program{args: slices.Concat(command, args), log: filepath.Join(r.dir, name+".log")}
	r.check(p.start())
	r.programs[name] = p
	r.Cleanup(func() {
		select {
		case <-p.exited:
			r.Errorf("%s has ended: %v", name, p.cmd.ProcessState)
		default:
			p.kill()
		}
		if r.Failed() {
			r.Logf("last errors of %s:\n%s", name, p.lastErrors())
		}
	})
}

func (p *program) start() error {
	log, err := os.OpenFile(p.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.Command(p.args[0], p.args[1:]...)
	cmd.Env = append(os.Environ(), "JDK_JAVA_OPTIONS=-Djava.io.tmpdir="+filepath.Dir(p.log)+
		" -Dorg.slf4j.simpleLogger.showDateTime=true -Dorg.slf4j.simpleLogger.dateTimeFormat=HH:mm:ss.SSS")
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		return err
	}
	exited := make(chan struct{})
	go func() {
		_ = cmd.Wait() // the result is in ProcessState
		close(exited)
	}()
	p.cmd, p.exited = cmd, exited
	return nil
}

func (p *program) kill() {
	_ = p.cmd.Process.Kill() // fails only if it has exited
	<-p.exited
}

var errorLine = regexp.MustCompile(`(?m)^(.* ERROR |Caused by: |Exception in |\w*Error: |.*KafkaError).{0,300}`)

func (p *program) lastErrors() string {
	text, err := os.ReadFile(p.log)
	if err != nil {
		return err.Error()
	}
	lines := errorLine.FindAllString(string(text), -1)
	return strings.Join(lines[max(0, len(lines)-20):], "\n")
}

const workerSettings = `bootstrap.servers=%s
listeners=%s
group.id=workers
plugin.discovery=service_load
exactly.once.source.support=enabled
key.converter=org.apache.kafka.connect.storage.StringConverter
value.converter=org.apache.kafka.connect.storage.StringConverter
config.storage.topic=connect-configs
config.storage.replication.factor=-1
offset.storage.topic=connect-offsets
offset.storage.replication.factor=-1
status.storage.topic=connect-status
status.storage.replication.factor=-1
`

func (r *rig) startConnect(command []string) {
	url := fmt.Sprintf("http://127.0.0.1:%d", testnode.FreePort(r))
	settings := filepath.Join(r.dir, "worker.properties")
	r.check(os.WriteFile(settings, fmt.Appendf(nil, workerSettings, r.servers, url), 0o644))
	r.check(os.WriteFile(r.sinkFile(), nil, 0o644))
	r.addProgram("connect", command, settings)
	r.await("Connect accepts the source", func() error {
		return putJSON(url+"/connectors/source/config", map[string]string{
			"connector.class": "FileStreamSource", "file": r.sourceFile(), "topic": "connect-source",
			"exactly.once.support": "required",
		})
	})
	r.await("Connect accepts the sink", func() error {
		return putJSON(url+"/connectors/sink/config", map[string]string{
			"connector.class": "FileStreamSink", "file": r.sinkFile(), "topics": inputTopic,
		})
	})
}

func putJSON(url string, fields map[string]string) error {
	body, err := json.Marshal(fields)
	if err != nil {
		return err
	}
	request, err := http.NewRequest(http.MethodPut, url, bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json")
	client := http.Client{Timeout: timeout}
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode/100 == 2 {
		return nil
	}
	text, err := io.ReadAll(response.Body)
	return errors.Join(fmt.Errorf("%s: %s", response.Status, text), err)
}
