package bundle

import (
	"os"
	"strings"
	"testing"

	"weir/internal/common/config"
)

func (s *site) editBundle(host, old, replacement string) {
	name := "cluster/" + host + "/" + settingsFile
	s.write(name, strings.Replace(s.read(name), old, replacement, 1))
}

func (s *site) addBroker(host string) map[string]string {
	s.check(AddNodes(s.Context(), s.env(), s.options(host), []string{"broker"}))
	values, err := config.Properties(host, s.read("cluster/"+host+"/"+settingsFile))
	s.check(err)
	return values
}

func TestAddedNodeGetsTheEditsThatAllBundlesShare(t *testing.T) {
	s := newSite(t)
	settings := []string{"log.retention.bytes=5000000000", "num.partitions=2"}
	s.check(s.init(func(o *InitOptions) { o.Settings = settings }))
	for _, host := range []string{"node1", "node2", "node3"} {
		s.editBundle(host, "log.retention.bytes=5000000000\n", "log.retention.hours=-1\n")
		s.editBundle(host, "super.users=", "super.users=User:ops;")
		s.editBundle(host, "num.partitions=2", "num.partitions=6")
	}
	s.editBundle("node1", "auto.create", "log.retention.ms=5\nauto.create")
	s.editBundle("node2", "num.partitions=6", "num.partitions=7")

	got := s.addBroker("node4")
	for key, want := range map[string]string{
		"log.retention.hours": "-1", "log.retention.bytes": "", "log.retention.ms": "", "num.partitions": "2",
		"super.users": "User:ops;User:weir-admin;User:CN=weir-node", "node.id": "4", "process.roles": "broker",
	} {
		if got[key] != want {
			t.Errorf("%s is %q, want %q", key, got[key], want)
		}
	}
	if count := strings.Count(s.read("cluster/node4/"+settingsFile), "super.users"); count != 1 {
		t.Errorf("the edited key has %d lines", count)
	}
	for _, want := range []string{
		"bundles: log.retention.bytes, log.retention.hours, super.users.",
		"one node: log.retention.ms, num.partitions;",
	} {
		if !strings.Contains(s.output.String(), want) {
			t.Errorf("the output lacks %q:\n%s", want, &s.output)
		}
	}
}

func TestAddedNodeGetsNoValueThatIsMeantForAnother(t *testing.T) {
	s := newSite(t)
	s.check(s.init(nil))
	s.check(os.RemoveAll(s.path("cluster/node2")))
	s.check(os.RemoveAll(s.path("cluster/node3")))
	s.editBundle("node1", "auto.create", "broker.rack=a\nmetadata.log.dir=/node1\nlog.retention.ms=-1\nauto.create")
	s.editBundle("node1", "\nlisteners=CLIENT://:9092", "\nlisteners=CLIENT://:9999")
	got := s.addBroker("node4")
	isOwn := got["broker.rack"] == "" && got["metadata.log.dir"] == "" && !strings.Contains(got["listeners"], "9999")
	if !isOwn || got["log.retention.ms"] != "-1" {
		t.Errorf("got %v", got)
	}
}
