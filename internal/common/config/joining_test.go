package config

import (
	"strings"
	"testing"
)

// translated returns the settings and warnings as lines, or the error.
func translated(s *Static, warnings []Warning, err error) string {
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

func translateBroker(text string) string {
	s, warnings, err := Load("b", []byte(text), nil)
	if err == nil && s.JoinsByZooKeeper() {
		s = s.Joined(7, Controllers{Listener: "QUORUM", Protocol: "PLAINTEXT", Voters: []Voter{{9, HostPort{"z", 2888}}}})
	}
	return translated(s, warnings, err)
}

func TestJoiningBrokerProperties(t *testing.T) {
	const connect = "zookeeper.connect=z:2181\n"
	const kraft = "process.roles=broker\nnode.id=1\ncontroller.listener.names=C\ncontroller.quorum.voters=2@c:1\n"
	for _, c := range [][2]string{
		{connect + "broker.id=0", "node.id=0\n"},
		{connect + "broker.id=-1", "node.id=7\n"},
		{connect, "controller.quorum.voters=9@z:2888\n"},
		{connect + "port=9093\nhost.name=h", "listeners=PLAINTEXT://h:9093\n"},
		{connect + "port=9093\nadvertised.host.name=a", "advertised.listeners=PLAINTEXT://a:9093\n"},
		{connect + "port=1\nlisteners=PLAINTEXT://:2", "b:2: port has no effect"},
		{connect + "port=x", "error b:2: port is not a port number"},
		{connect + "zookeeper.set.acl=true", "error b:2: zookeeper.set.acl=true: "},
		{connect + "zookeeper.set.acl=true\nauthorizer.class.name=kafka.security.auth.SimpleAclAuthorizer", "name=" + standardAuthorizer + "\n"},
		{connect + "sasl.enabled.mechanisms=PLAIN\nsasl.mechanism.inter.broker.protocol=PLAIN", "sasl.mechanism.controller.protocol=PLAIN\n"},
		{connect + "zookeeper.ssl.client.enable=true", "error b:2: zookeeper.ssl.client.enable=true: "},
		{connect + kraft, "b:1: zookeeper.connect has no effect"},
	} {
		if got := translateBroker(c[0]); !strings.Contains(got, c[1]) {
			t.Errorf("%q: want %q in\n%s", c[0], c[1], got)
		}
	}
}

func FuzzZooKeeperEraFiles(f *testing.F) {
	f.Add("zookeeper.connect=z\nport=1\nadvertised.host.name=a")
	f.Fuzz(func(t *testing.T, text string) {
		if translateBroker(text) == "" {
			t.Error("neither settings nor an error")
		}
	})
}
