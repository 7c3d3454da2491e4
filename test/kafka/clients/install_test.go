package clients

import (
	"flag"
	"os/exec"
	"path/filepath"
	"testing"

	"weir/test/harness/clientlib"
	"weir/test/harness/testnode"
)

// Clients are pinned to a version and installed into a folder that is kept. Only TestDownload uses the network.
var download = flag.Bool("download", false, "let TestDownload install the client libraries")

// TestDownload installs every client that the other tests use.
func TestDownload(t *testing.T) {
	if !*download {
		t.Skip("make interop-deps runs it")
	}
	for program, pkg := range map[string]string{
		"kcat": "kcat", "javac": "default-jdk-headless", "mvn": "maven", "npm": "npm", "python3": "python3-venv", "gcc": "gcc",
		"/usr/share/zookeeper/bin/zkCli.sh": "zookeeper", "haproxy": "haproxy",
	} {
		if _, err := exec.LookPath(program); err != nil {
			t.Errorf("%s is missing: install it (Debian and Ubuntu: apt-get install %s)", program, pkg)
		}
	}
	if t.Failed() {
		return
	}
	for _, packages := range [][]string{kafkaPython, pykafka, {confluentKafka}, {confluentKafkaTxn}, settingsPython} {
		python(t, packages...)
	}
	python(t, "kazoo==2.10.0")      // for test/process/zookeeper
	python(t, pythonSerializers...) // also for test/browser/console
	javaScriptSerializers(t)
	flinkAvroLibraries(t)
	node(t, "kafkajs.js", "kafkajs", clientlib.KafkaJSVersion)
	springLibraries(t)
	javaLibrary(t, "kafka-clients", javaOld)
	javaLibrary(t, "connect-file", connectVersion)
	for _, artifact := range []string{"kafka-clients", "kafka-streams"} {
		javaLibrary(t, artifact, javaNow)
	}
	for _, module := range []string{"sarama", "librdkafka", "gaps", "serializers"} {
		clientlib.RunWithRetries(t, filepath.Join("testdata", module), "go", "mod", "download")
	}
	for _, l := range libraries {
		gaugeProgram(t, l)
	}
	for _, version := range []string{"4.3.1", "4.0.0", olderApache, "1.0.2"} {
		oracleVersion(t, version)
		client(t, nil, testnode.Oracle(t), "install")
	}
}

// fetchOnce is clientlib.Install for commands that use the network.
func fetchOnce(t *testing.T, name string, files map[string]string, commands ...[]string) string {
	t.Helper()
	return installer().Fetch(t, name, files, commands...)
}

func installer() clientlib.Installer { return clientlib.Installer{MayDownload: *download} }

// python is an interpreter that has these packages (NAME==VERSION), in a virtual environment of their own.
func python(t *testing.T, packages ...string) string {
	t.Helper()
	i := installer()
	if packages[0] == confluentKafkaTxn { // it has no build after Python 3.13
		i.Interpreter = "/usr/bin/python3"
	}
	return i.Python(t, packages...)
}

// node is a Node.js command that finds one npm package.
func node(t *testing.T, script, name, version string) *exec.Cmd {
	t.Helper()
	return installer().Node(t, script, name, version)
}

// javaLibrary is a folder with one of Apache Kafka's libraries and all that it needs.
func javaLibrary(t *testing.T, artifact, version string) string {
	t.Helper()
	return installer().JavaLibrary(t, artifact, version)
}

// javaClient is the program testdata/java with a version of kafka-clients. poll is the folder with the one class that differs.
func javaClient(t *testing.T, version, poll string, options ...string) *exec.Cmd {
	t.Helper()
	return clientlib.JavaProgram(t, javaLibrary(t, "kafka-clients", version), "Crew", []string{"testdata/java/Crew.java", filepath.Join("testdata/java", poll, "Poll.java")}, options...)
}

// goClient builds the program in a module of its own below testdata. Its go.sum pins the client.
func goClient(t *testing.T, module string) *exec.Cmd {
	t.Helper()
	return installer().GoProgram(t, module)
}
