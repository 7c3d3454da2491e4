package cli

import (
	"errors"
	"strings"
	"testing"
)

func TestModern(t *testing.T) {
	for line, want := range map[string]string{
		"kafka-topics --zookeeper zk1:2181,zk2:2181/kafka --list":                                 "kafka-topics --bootstrap-server zk1:9092,zk2:9092 --list",
		"kafka-topics --create --zookeeper=localhost --topic t --config a=b --disable-rack-aware": "kafka-topics --bootstrap-server localhost:9092 --create --topic t --config a=b",
		"kafka-topics --zookeeper z:1 --alter --topic t --config a=b --config c=d":                "kafka-configs --bootstrap-server z:9092 --alter --topic t --add-config a=b,c=d",
		"weir topics --zookeeper z:1 --alter --topic t --partitions 4 --delete-config a":          "weir topics --bootstrap-server z:9092 --alter --topic t --partitions 4 && weir configs --bootstrap-server z:9092 --alter --topic t --delete-config a",
		"kafka-configs --zookeeper [::1]:2181 --describe --entity-type topics":                    "kafka-configs --bootstrap-server '[::1]:9092' --describe --entity-type topics",
		"kafka-acls --authorizer-properties zookeeper.connect=z:2181 --list":                      "kafka-acls --bootstrap-server z:9092 --list",
		"kafka-reassign-partitions --bootstrap-server b:1 --zookeeper z:2 --verify --x (it's)":    `kafka-reassign-partitions --bootstrap-server b:1 --verify --x '(it'\''s)'`,
		"kafka-topics --bootstrap-server b:1 --list":                                              "",
		"kafka-acls --authorizer-properties other=1 --list":                                       "",
	} {
		words := strings.Fields(line)
		at := strings.Index(line, " --")
		name := line[:at]
		if got := Modern(name, words[len(strings.Fields(name)):]); got != want {
			t.Errorf("%s\n got %s\nwant %s", line, got, want)
		}
	}
}

func TestRepeatedFlag(t *testing.T) {
	syntax := &Jopt{Options: []Option{{Name: "one", Arg: "x"}, {Name: "many", Arg: "x", Many: true}, {Name: "switch"}}}
	for line, want := range map[string]error{"--one a --one b": ErrRepeated, "--many a --many b": nil, "--switch --switch": nil} {
		if _, err := syntax.Parse(&Env{}, strings.Fields(line)); !errors.Is(err, want) {
			t.Errorf("%s: %v", line, err)
		}
	}
}

func TestCompleteValue(t *testing.T) {
	for _, syntax := range []Syntax{
		&Jopt{Options: []Option{{Name: "topic", Arg: "name"}, OutputOption}},
		&Argparse{Flags: []Flag{{Long: "topic", Value: "NAME"}, OutputFlag}},
	} {
		for line, want := range map[string]string{"--output ": "json yaml table", "--output y": "yaml", "--output=y": "yaml", "--topic ": "", "--output json --t": "--topic\t"} {
			words := strings.Split(line, " ")
			last := len(words) - 1
			if got := strings.Join(syntax.Complete("kafka-x", words[:last], words[last]).Words, " "); got != want {
				t.Errorf("%T, %q: %q", syntax, line, got)
			}
		}
	}
}

func TestHelpOfASubcommandNeedsNoRequiredFlag(t *testing.T) {
	syntax := &Argparse{
		Flags:    []Flag{{Long: "server", Value: "HOST", Required: true}},
		Commands: []Sub{{Name: "list", Flags: []Flag{{Long: "pattern", Value: "TEXT"}}}},
	}
	var out strings.Builder
	_, err := syntax.Parse(&Env{Name: "kafka-x", Stdout: &out, Stderr: &out}, []string{"list", "--help"})
	if !strings.Contains(out.String(), "--pattern") {
		t.Errorf("printed %q: %v", out.String(), err)
	}
}
