package container

import (
	"cmp"
	"fmt"
	"log/slog"
	"path"
	"slices"
	"strings"
	"syscall"
	"testing"

	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/config"
)

// newVolumes takes lists that are separated by spaces. A mount point may end in =TYPE.
func newVolumes(t testing.TB, mounts, files, readOnly string) (Volumes, *strings.Builder) {
	t.Helper()
	log := new(strings.Builder)
	v := Volumes{
		FS: memfs.New(), Mounts: map[string]string{}, Logger: slog.New(slog.NewTextHandler(log, nil)),
		CanWrite: func(dir string) bool { return !slices.Contains(strings.Fields(readOnly), dir) },
	}
	for mount := range strings.FieldsSeq(mounts) {
		dir, kind, _ := strings.Cut(mount, "=")
		v.Mounts[dir] = kind
		if err := v.FS.MkdirAll(dir, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	for name := range strings.FieldsSeq(files) {
		if err := v.FS.MkdirAll(path.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := vfs.WriteFileAtomic(v.FS, name, []byte("2")); err != nil {
			t.Fatal(err)
		}
	}
	return v, log
}

func TestKafkaDir(t *testing.T) {
	const parked = "/meta.properties.restoring"
	const tmp, declared, bitnami, meta = "/tmp/kafka-logs", "/var/lib/kafka/data", "/bitnami/kafka/data", "/meta.properties "
	for name, c := range map[string]struct {
		mounts, files, readOnly string
		want                    string // empty for an error
		says                    string // in the error or a warning; empty for no warning
	}{
		"no container":        {mounts: "/ /var", says: "no volume is mounted"},
		"new volume":          {mounts: declared, want: declared},
		"recreated container": {mounts: declared, files: declared + meta, want: declared},
		"data in tmp":         {mounts: declared, files: tmp + meta, want: tmp, says: "lost with the container"},
		"damaged data in tmp": {mounts: declared, files: tmp + "/orders-0/0.log", want: tmp,
			says: "lost with the container"},
		"data in tmp first": {mounts: declared + " " + tmp, files: tmp + meta + declared + meta, want: tmp,
			says: "unused=[" + declared},
		"volume in tmp":        {mounts: declared + " " + tmp, want: tmp},
		"volume at tmp":        {mounts: declared + " /tmp", want: tmp},
		"memory at tmp":        {mounts: declared + " /tmp=tmpfs", want: declared},
		"other default in tmp": {mounts: declared + " /tmp/kraft-combined-logs", want: "/tmp/kraft-combined-logs"},
		"another node in tmp":  {mounts: "/tmp", files: "/tmp/kraft-combined-logs" + meta, want: tmp},
		"wurstmeister":         {mounts: declared + " /kafka", want: "/kafka/weir"},
		"wurstmeister's data": {mounts: "/kafka", files: "/kafka/kafka-logs-a" + meta, want: "/kafka/weir",
			says: "migration.md"},
		"bitnami":            {mounts: declared + " /bitnami", want: bitnami},
		"unfinished restore": {mounts: declared + " /kafka", files: declared + parked, want: declared},
		"data before new":    {mounts: declared + " /kafka", files: declared + meta, want: declared},
		"read-only volume":   {mounts: declared, readOnly: declared, says: "cannot write"},
		"read-only, data in tmp": {mounts: declared, readOnly: declared, files: tmp + meta, want: tmp,
			says: "cannot write"},
		"read-only, data beside": {mounts: declared + " /kafka", readOnly: "/kafka", files: declared + meta,
			want: declared, says: "cannot write"},
		"read-only parent":        {mounts: declared + " /kafka", readOnly: "/kafka", says: "cannot write to /kafka"},
		"volume in other use":     {mounts: declared, files: declared + "/log" + meta, want: declared},
		"meta.properties is lost": {mounts: declared + " /kafka", files: declared + "/orders-0/0.log", want: declared},
		"two with data": {mounts: declared + " /bitnami/kafka", files: declared + meta + bitnami + meta,
			says: "each hold"},
		"data without a volume": {files: declared + meta, says: declared + " holds a node's data"},
	} {
		v, log := newVolumes(t, c.mounts, c.files, c.readOnly)
		got, err := v.KafkaDir(tmp)
		if got != c.want || (err != nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err, log), c.says) ||
			c.says == "" && strings.Contains(log.String(), "WARN") {
			t.Errorf("%s: %q, %v, log:\n%s", name, got, err, log)
		}
	}
}

func TestFormattedVolumeIsPreferred(t *testing.T) {
	const declared = "/var/lib/kafka/data"
	const formatted = declared + "/meta.properties "
	for name, c := range map[string]struct {
		files, want  string
		isUnreadable bool
	}{
		"an unrelated volume":  {files: formatted + "/data/other/file", want: declared},
		"an unreadable volume": {files: formatted, want: declared, isUnreadable: true},
		"none is formatted":    {files: declared + "/orders-0/0.log /data/other/file"},
		"both are formatted":   {files: formatted + "/data/meta.properties"},
	} {
		v, log := newVolumes(t, "/data "+declared, c.files, "")
		if c.isUnreadable {
			v.FS = errfs.Wrap(v.FS, errfs.Rule{Op: errfs.ReadDir, Path: "/data", Err: syscall.EACCES})
		}
		got, err := v.ZooKeeperDir()
		if got != c.want || (err != nil) != (c.want == "") || err == nil && !strings.Contains(log.String(), "unused=") {
			t.Errorf("%s: %q, %v, log:\n%s", name, got, err, log)
		}
	}
}

func TestWhichServiceItIs(t *testing.T) {
	for environ, want := range map[string][2]bool{
		"ZOOKEEPER_CLIENT_PORT=2181|KAFKA_OPTS=-Da|KAFKA_PORT=tcp://10.0.0.1:9092": {true, false},
		"ZOO_MY_ID=1": {true, false},
		"ZOOKEEPER_CLIENT_PORT=2181|KAFKA_ZOOKEEPER_CONNECT=z":                       {true, true},
		"ZOOKEEPER_CLIENT_PORT=tcp://10.0.0.1:2181|ZOO_PORT=tcp://h:1|ZOO_SERVERS= ": {false, false},
	} {
		v := Read(strings.Split(environ, "|"))
		if got := [2]bool{len(v.ZooKeeperVariables()) > 0, v.DescribesKafkaNode()}; got != want {
			t.Errorf("%s: %v", environ, got)
		}
	}
}

func TestZooKeeperService(t *testing.T) {
	const second = "node.id=2000000002|listeners=QUORUM://b:2888|controller.quorum.bootstrap.servers=a:2888,b:2888"
	for _, c := range []struct {
		environ, mounts, files string
		want                   string // key=value, separated by |; empty for an error
		says                   string // in the error or a warning
	}{
		{environ: "ZOOKEEPER_CLIENT_PORT=32181|ZOOKEEPER_TICK_TIME=2000|ZOOKEEPER_SASL_ENABLED=false",
			want: "weir.zookeeper.listener=:32181|log.dirs=/var/lib/zookeeper/data", says: "ZOOKEEPER_TICK_TIME"},
		{environ: "ZOO_PORT=2181|KAFKA_DELETE_TOPIC_ENABLE=false", mounts: "/var/lib/kafka/data",
			want: "delete.topic.enable=false|log.dirs=/var/lib/kafka/data"},
		{environ: "ZOO_MY_ID=1", mounts: "/data /var/lib/kafka/data", want: "log.dirs=/data"},
		{environ: "ZOO_MY_ID=1|ZOO_DATA_DIR=/zk", mounts: "/data", want: "log.dirs=/zk"},
		{environ: "ZOOKEEPER_SERVER_ID=2|ZOOKEEPER_SERVERS=a:2888:3888;b:2888:3888", want: second},
		{environ: "ZOO_MY_ID=2|ZOO_SERVERS=server.2=b:2888:3888;2182 server.1=a:2888:3888;2181", want: second + "|weir.zookeeper.listener=:2182"},
		{environ: "ZOO_SERVER_ID=2|ZOO_SERVERS=b:2888:3888::2,a:2888:3888::1", want: second},
		{environ: "ZOO_SERVERS=a:2888:3888,b:2888:3888", files: "/var/lib/zookeeper/data/myid", want: second},
		{environ: "ZOO_SERVERS=a:2888:3888,b:2888:3888", says: "set ZOOKEEPER_SERVER_ID"},
		{environ: "ZOOKEEPER_SERVERS=a", says: "ZOOKEEPER_SERVERS: server.1: not of the form"},
		{environ: "ZOOKEEPER_CLIENT_PORT=x", says: "ZOOKEEPER_CLIENT_PORT: clientPort: not a port"},
		{environ: "ZOOKEEPER_SECURE_CLIENT_PORT=2182", says: "no TLS or authentication"},
		{environ: "ZOO_ENABLE_AUTH=yes", says: "no TLS or authentication"},
		{environ: "ZOO_CFG_EXTRA=requireClientAuthScheme=sasl", says: "no TLS or authentication"},
		{environ: "KAFKA_OPTS=-Dzookeeper.authProvider.1=Sasl", says: "no TLS or authentication"},
	} {
		volumes, _ := newVolumes(t, cmp.Or(c.mounts, "/var/lib/zookeeper"), c.files, "")
		e, warnings, err := LoadZooKeeperService(config.Host{}, strings.Split(c.environ, "|"), nil, volumes)
		if (err != nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err, warnings), c.says) {
			t.Errorf("%s: error %v, warnings %v", c.environ, err, warnings)
		}
		if err != nil {
			continue
		}
		for entry := range strings.SplitSeq(c.want, "|") {
			key, want, _ := strings.Cut(entry, "=")
			if got, _ := e.Static.Raw(key); got != want {
				t.Errorf("%s: %s=%q, want %q", c.environ, key, got, want)
			}
		}
	}
}

func TestAgentWarnings(t *testing.T) {
	for variable, want := range map[string]string{
		"KAFKA_OPTS=-Da -javaagent:/opt/jmx.jar=7071:kafka.yml":  "weir.metrics.listener=0.0.0.0:7071 ",
		"EXTRA_ARGS=-javaagent:jmx.jar=10.0.0.1:7071:/kafka.yml": "weir.metrics.listener=10.0.0.1:7071 ",
		"_JAVA_OPTIONS=-javaagent:jolokia.jar=password=hunter2":  "_JAVA_OPTIONS: -javaagent:jolokia.jar has no effect",
		"KAFKA_OPTS=-Xmx1G": "[]",
	} {
		if got := fmt.Sprint(Read([]string{variable}).AgentWarnings()); !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("%s: %s", variable, got)
		}
	}
}

func TestTopics(t *testing.T) {
	for _, c := range []struct{ list, separator, want, invalid string }{
		{list: "a:1:3, b:2:1:compact", want: "a 1 3;b 2 1 compact;"},
		{list: "a:1:1:compact,delete\nb:1:1\n", separator: `$'\n'`, want: "a 1 1 compact,delete;b 1 1;"},
		{list: "a;b:1:1;c:0:1", separator: ";", want: "b 1 1;", invalid: `"c:0:1" is not`},
	} {
		topics, err := Variables{"KAFKA_CREATE_TOPICS": c.list, "KAFKA_CREATE_TOPICS_SEPARATOR": c.separator}.Topics()
		var got string
		for _, topic := range topics {
			got += fmt.Sprint(topic.Topic, " ", topic.NumPartitions, topic.ReplicationFactor)
			for _, setting := range topic.Configs {
				got += " " + *setting.Value
			}
			got += ";"
		}
		if got != c.want || (err != nil) != (c.invalid != "") || !strings.Contains(fmt.Sprint(err), c.invalid) {
			t.Errorf("%q: %q, %v", c.list, got, err)
		}
	}
}

func FuzzVariables(f *testing.F) {
	f.Add("ZOO_MY_ID=2\x00ZOO_SERVERS=server.2=b:2888:3888;2182 a:1:2::1\x00KAFKA_CREATE_TOPICS=a:1:1:,b\x00KAFKA_OPTS=-javaagent:a=1:")
	f.Fuzz(func(t *testing.T, text string) {
		environ := strings.Split(text, "\x00")
		Read(environ).AgentWarnings()
		topics, _ := Read(environ).Topics()
		for _, topic := range topics {
			if topic.NumPartitions < 1 || topic.ReplicationFactor < 1 {
				t.Errorf("accepted %+v", topic)
			}
		}
		volumes, _ := newVolumes(t, "", "", "")
		if e, _, err := LoadZooKeeperService(config.Host{}, environ, nil, volumes); err == nil && e.Static == nil {
			t.Error("neither settings nor an error")
		}
	})
}
