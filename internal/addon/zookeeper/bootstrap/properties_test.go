package bootstrap

import (
	"io/fs"
	"strings"
	"testing"

	"weir/internal/common/config"
)

const threeMembers = "dataDir=/d\nserver.1=a:2888:3888\nserver.2=b:2889:3889;2182\nserver.3=c:2888:3888\n"

// translated returns the settings and warnings as lines, or the error.
func translated(s *config.Static, warnings []config.Warning, err error) string {
	if err == nil {
		_, err = s.Node()
	}
	if err != nil {
		return "error " + err.Error()
	}
	var b strings.Builder
	for _, key := range s.Names() {
		value, _ := s.Raw(key)
		b.WriteString(key + "=" + value + "\n")
	}
	for _, w := range warnings {
		b.WriteString(w.String() + "\n")
	}
	return b.String()
}

func translateEnsemble(text string) string {
	e, warnings, err := LoadEnsemble(config.Host{}, "zk", []byte(text), nil, func(dir string) (string, error) {
		if dir == "/new" {
			return "", fs.ErrNotExist
		}
		if dir == "/utf16" {
			return "\xff\xfe2\x00\r\x00\n\x00", nil
		}
		return "\ufeff2\r\n", nil
	})
	if err != nil {
		return translated(nil, nil, err)
	}
	return translated(e.Static, warnings, nil)
}

func TestZooKeeperProperties(t *testing.T) {
	for _, c := range [][2]string{
		{"dataDir=/d\nclientPort=2181", "\nlisteners=QUORUM://:2888\n"},
		{"dataDir=/d\nmaxClientCnxns=0", "no effect on a controller: maxClientCnxns"},
		{"dataDir=/d\nweir.controller.port=5\nclientPortAddress=::1", "voters=2000000001@[::1]:5\n"},
		{"dataDir=/d\ndelete.topic.enable=false", "delete.topic.enable=false\n"},
		{threeMembers, "bootstrap.servers=a:2888,b:2889,c:2888\n"},
		{threeMembers + "server.2=0.0.0.0:2888:3888", "\nlisteners=QUORUM://:2888\n"},
		{threeMembers, "node.id=2000000002\n"},
		{threeMembers, "weir.zookeeper.listener=:2182\n"},
		{"dataDir=/d\nserver.1=a:1:2\nserver.3=b:1:2", `error zk: /d/myid holds "2", and no server.N`},
		{"dataDir=/d\nserver.1=a:1:2", `error zk: /d/myid holds "2", and no server.N`},
		{"dataDir=/utf16\nserver.2=a:1:2", "node.id=2000000002\n"},
		{"dataDir=/new\nserver.7=a:1:2", "node.id=2000000007\n"},
		{threeMembers + "server.4=a:2888:1", "error zk:5: server.4: server.1 has the same host"},
		{"dataDir=/d\nsecureClientPort=2281", "error zk:2: secureClientPort: "},
		{"dataDir=/d\nauthProvider.1=x", "error zk:2: authProvider.1: "},
		{"dataDir=/d\nclientPort=x", "error zk:2: clientPort: not a port"},
		{"dataDir=/d # data", "log.dirs=/d # data\n"},
		{"dataDir=/d # data", `zk:1: dataDir=/d # data is taken literally: it has a "#"`},
		{"dataDir=/d\nclientPort=2181#port", `clientPort: not a port number from 1 to 65535; the value has a "#"`},
		{"dataDir=/d\nserver.1=a：2888：3888", "the value has a full-width character (U+FF1A)"},
		{"dataDir=/d\nclientPort＝2182", "zk:2: this line does not set clientPort"},
		{"clientPort=2181\ndatadir=/d", "error zk:2: this line does not set dataDir, and is ignored: it has another letter case"},
		{"dataDir＝/d", "error zk:1: this line does not set dataDir, and is ignored: it has a full-width"},
		{"dataDir=/d\nCLIENTPORT=2182", "zk:2: this line does not set clientPort"},
		{"dataDir=/d\nServer.1=a:1:2", "zk:2: this line does not set server.1"},
		{"clientPort=2181", "error zk: dataDir is not set"},
	} {
		if got := translateEnsemble(c[0]); !strings.Contains(got, c[1]) {
			t.Errorf("%q: want %q in\n%s", c[0], c[1], got)
		}
	}
}

func FuzzZooKeeperProperties(f *testing.F) {
	f.Add(threeMembers)
	f.Fuzz(func(t *testing.T, text string) {
		if translateEnsemble(text) == "" {
			t.Error("neither settings nor an error")
		}
	})
}
