package config

import (
	"io/fs"
	"slices"
	"strings"
	"testing"
)

func secretsHost() Host {
	return Host{ReadFile: func(path string) ([]byte, error) {
		if path == "/etc/kafka/secrets/creds" {
			return []byte("s3cret\n"), nil
		}
		return nil, fs.ErrNotExist
	}}
}

func TestEnvironment(t *testing.T) {
	const broker = "KAFKA_PROCESS_ROLES=broker|KAFKA_NODE_ID=2|KAFKA_CONTROLLER_LISTENER_NAMES=C|KAFKA_CONTROLLER_QUORUM_VOTERS=1@c:1|"
	for _, c := range []struct {
		file    string
		environ string
		want    string // key=value, separated by |
	}{
		{"", "PATH=/bin", "node.id=1|log.dirs=/tmp/kraft-combined-logs|advertised.listeners=PLAINTEXT://localhost:9092"},
		{"", "KAFKA_NODE_ID=5|KAFKA_LOG_DIRS=data", "controller.quorum.voters=5@127.0.0.1:9093|log.dirs=data"},
		{"", "KAFKA_NODE_ID=5", "listeners=PLAINTEXT://:9092,CONTROLLER://127.0.0.1:9093"},
		{"", "KAFKA_LISTENERS=PLAINTEXT://:1,CONTROLLER://:2", "controller.quorum.voters=1@localhost:2|advertised.listeners="},
		{"", "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://k:1", "listeners=PLAINTEXT://0.0.0.0:1,CONTROLLER://127.0.0.1:9093"},
		{"", broker + "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://[::1]:1", "listeners=PLAINTEXT://0.0.0.0:1|log.dirs="},
		{"", "KAFKA_A_B__C___D=1", "a.b_c-d=1"},
		{"", "KAFKA_SASL_JAAS_CONFIG=M required \\\n  a=\"b\";\n", `sasl.jaas.config=M required a="b";`},
		{"", "KAFKA_PORT=tcp://10.0.0.1:9092|KAFKA_SERVICE_HOST=h|KAFKA_HEAP_OPTS=-Xmx1G|KAFKA_OPTS=-Da", "port=|service.host=|heap.opts=|opts="},
		{"", "KAFKA_SSL_KEYSTORE_FILENAME=k.jks|KAFKA_SSL_KEY_CREDENTIALS=creds|KAFKA_SSL_TRUSTSTORE_CREDENTIALS=missing",
			"ssl.keystore.location=/etc/kafka/secrets/k.jks|ssl.key.password=s3cret|ssl.truststore.password="},
		{combinedNode + "num.partitions=2\nbroker.rack=a", "KAFKA_NUM_PARTITIONS=3", "num.partitions=3|broker.rack=a|log.dirs="},
	} {
		r := secretsHost().Check(Input{Name: "f", Text: []byte(c.file), Environ: strings.Split(c.environ, "|")})
		if r.Err() != nil {
			t.Errorf("%s: %v", c.environ, r.Err())
			continue
		}
		for entry := range strings.SplitSeq(c.want, "|") {
			key, want, _ := strings.Cut(entry, "=")
			if got, _ := r.Static.Raw(key); got != want {
				t.Errorf("%s: %s=%q, want %q", c.environ, key, got, want)
			}
		}
	}
}

func TestEnvironmentErrorsNameTheVariable(t *testing.T) {
	environ := []string{"KAFKA_NUM_PARTITIONS=x", "KAFKA_ADVERTISED_LISTENERS=SSL://h:1", "KAFKA_SSL_KEY_CREDENTIALS=hunter2"}
	err := secretsHost().Check(Input{Environ: environ}).Err()
	if err == nil || strings.Contains(err.Error(), "hunter2") || !strings.Contains(err.Error(), "KAFKA_NUM_PARTITIONS: num.partitions=x") ||
		!strings.Contains(err.Error(), "KAFKA_SSL_KEY_CREDENTIALS: it must name") {
		t.Error(err)
	}
}

func TestUnreadVariables(t *testing.T) {
	h := secretsHost()
	h.LookupEnv = func(string) (string, bool) { return "a", true }
	s, _, err := h.Load("f", []byte("config.providers=e\nconfig.providers.e.class="+envProvider+"\nbroker.rack=${e:KAFKA_BROKER_RACK}"), nil)
	if err != nil {
		t.Fatal(err)
	}
	got := s.UnreadVariables([]string{"KAFKA_BROKER_RACK=a", "KAFKA_NODE_ID=5", "KAFKA_HOME=/opt", "KAFKA_HEAP_OPTS=", "HOME=/"})
	if !slices.Equal(got, []string{"KAFKA_NODE_ID"}) {
		t.Error(got)
	}
}

func FuzzEnvironment(f *testing.F) {
	f.Add("KAFKA_ADVERTISED_LISTENERS=SSL://h:1\x00KAFKA_SSL_KEY_CREDENTIALS=creds\x00KAFKA_=\\u")
	f.Add("KAFKA_LOG_DIRS=\x00KAFKA_LOG_DIR=\x00KAFKA_NODE_ID=x\x00KAFKA_ZOOKEEPER_CONNECT=z")
	f.Fuzz(func(t *testing.T, environ string) {
		r := secretsHost().Check(Input{Environ: strings.Split(environ, "\x00")})
		if (r.Node == nil) == (r.Err() == nil) {
			t.Fatalf("node %v, error %v", r.Node, r.Err())
		}
	})
}

func TestFurtherLinesOfAVariableAreNotShown(t *testing.T) {
	r := secretsHost().Check(Input{Environ: []string{"KAFKA_MY_KEY=first\nhunter2\nnum.partitions=3"}})
	if r.Err() != nil {
		t.Fatal(r.Err())
	}
	var text string
	for _, w := range r.Warnings {
		text += w.Key + " " + w.Message + "\n"
	}
	if strings.Contains(text, "hunter2") || !strings.Contains(text, "KAFKA_MY_KEY has 1 more lines without effect") {
		t.Errorf("warnings:\n%s", text)
	}
	if got, _ := r.Static.Raw("num.partitions"); got != "3" {
		t.Errorf("num.partitions=%q", got)
	}
}
