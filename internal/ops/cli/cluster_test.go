package cli

import (
	"cmp"
	"io"
	"strings"
	"testing"
)

func findingEnv(name string, stderr io.Writer) *Env {
	return &Env{Name: name, Stderr: stderr, Finder: func(_ *Env, f ClusterFlags) (Cluster, error) {
		return Cluster{Bootstrap: cmp.Or(f.Bootstrap, "found:1"), Controllers: f.Controllers, Config: cmp.Or(f.Config, f.Profile), Source: "test"}, nil
	}}
}

func TestJoptFindsCluster(t *testing.T) {
	syntax := &Jopt{Changes: []string{"delete"}, Options: []Option{
		{Name: BootstrapFlag, Arg: "host:port"}, {Name: ControllerFlag, Arg: "host:port"}, {Name: "zookeeper", Arg: "host:port"},
		{Name: ConfigFlag, Arg: "file"}, {Name: "list"}, {Name: "delete"},
	}}
	for _, c := range []struct{ name, line, want string }{
		{"weir x", "--list", "found:1||"},
		{"weir x", "--delete", "found:1||cluster: found:1 (test)\n"},
		{"weir x", "--list -b a:1 --profile p", "a:1|p|"},
		{"weir x", "--list --bootstrap-controller c:1", "||"},
		{"weir x", "--list --zookeeper z:1", "||"},
		{"weir x", "--list --bootstrap-server=", "the value of --bootstrap-server is empty"},
		{"weir x", "--list --profile=", "the value of --profile is empty"},
		{"weir x", "--list –profile prod", "nothing was done"},
		{"weir x", "--delete prod:9092", "nothing was done"},
		{"kafka-x", "--delete", "||"},
		{"kafka-x", "--list -b a:1", "b is not a recognized option"},
		{"kafka-x", "--list --profile p", "profile is not a recognized option"},
	} {
		var stderr strings.Builder
		g, err := syntax.Parse(findingEnv(c.name, &stderr), strings.Fields(c.line))
		if err != nil {
			if !strings.HasPrefix(err.Error(), c.want) {
				t.Errorf("%s %s: %v", c.name, c.line, err)
			}
		} else if got := g.Value(BootstrapFlag) + "|" + g.Value(ConfigFlag) + "|" + stderr.String(); got != c.want || g.Has(ProfileFlag) {
			t.Errorf("%s %s: got %q, want %q", c.name, c.line, got, c.want)
		}
	}
}

func TestArgparseFindsCluster(t *testing.T) {
	for _, c := range []struct{ name, line, want string }{
		{"weir x", "online", "found:1|"},
		{"weir x", "online --profile p", "found:1|p"},
		{"weir x", "online -C c:1", "|"},
		{"weir x", "online --pro file", "found:1|"}, // still short for --producer.config
		{"weir x", "offline", "|"},
		{"kafka-x", "online", "is required"},
	} {
		syntax := &Argparse{Commands: []Sub{{Name: "offline"}, {Name: "online", Flags: append(Where("c"), Flag{Long: "producer.config", Value: "FILE"})}}}
		p, err := syntax.Parse(findingEnv(c.name, io.Discard), strings.Fields(c.line))
		if err != nil {
			if !strings.HasSuffix(err.Error(), c.want) {
				t.Errorf("%s %s: %v", c.name, c.line, err)
			}
		} else if got := p.Value(BootstrapFlag) + "|" + p.Value(ConfigFlag); got != c.want {
			t.Errorf("%s %s: got %q, want %q", c.name, c.line, got, c.want)
		}
	}
}

func TestProfileLogsInBesideANodeConfig(t *testing.T) {
	syntax := &Argparse{Flags: Where("c"), Commands: []Sub{{Name: "add", TakesNodeConfig: true}, {Name: "other"}}}
	for _, c := range []struct{ line, node, client string }{
		{"--command-config n --profile p add", "n", "p"},
		{"--command-config n add", "n", "n"},
		{"--profile p add", "", "p"},
		{"--command-config n --profile p other", "", "n"}, // the finder sees both, and can refuse them
	} {
		p, err := syntax.Parse(findingEnv("weir x", io.Discard), strings.Fields(c.line))
		if err != nil || p.NodeConfig != c.node || p.Value(ConfigFlag) != c.client {
			t.Errorf("%s: %+v, %v", c.line, p, err)
		}
	}
}

func TestProfileMayFollowTheSubcommand(t *testing.T) {
	syntax := &Argparse{Flags: Where("c"), Commands: []Sub{{Name: "describe"}}}
	p, err := syntax.Parse(findingEnv("weir x", io.Discard), strings.Fields("describe --profile p"))
	if err != nil || p.Value(ConfigFlag) != "p" {
		t.Errorf("%+v, %v", p, err)
	}
}

func TestAddressMayFollowTheSubcommand(t *testing.T) {
	parse := func(name, line string) (*Parsed, error) {
		syntax := &Argparse{Flags: Where("c"), Commands: []Sub{{Name: "list", Flags: []Flag{{Long: "broker-id", Value: "ID"}}}}}
		return syntax.Parse(findingEnv(name, io.Discard), strings.Fields(line))
	}
	if p, err := parse("weir x", "list -b h:1 --b 7"); err != nil || p.Value(BootstrapFlag) != "h:1" || p.Value("broker-id") != "7" {
		t.Errorf("%+v, %v", p, err)
	}
	for name, line := range map[string]string{"weir x": "-C c:1 list -b h:1", "kafka-x": "list -b h:1"} {
		if _, err := parse(name, line); err == nil {
			t.Errorf("%s %s is accepted", name, line)
		}
	}
}
