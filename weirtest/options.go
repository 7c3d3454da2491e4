package weirtest

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/config"
)

const maxNodes = 9

// Option changes what Start starts.
type Option func(*options) error

type options struct {
	nodes    int
	registry bool
	settings map[string]string
	topics   []kmsg.CreateTopicsRequestTopic
}

// Nodes sets the number of nodes, from 1 to 9. Topics have as many replicas, but at most three, unless
// default.replication.factor is set.
func Nodes(n int) Option {
	return func(o *options) error {
		if n < 1 || n > maxNodes {
			return fmt.Errorf("Nodes(%d): a cluster has 1 to %d nodes", n, maxNodes)
		}
		o.nodes = n
		return nil
	}
}

// Registry serves the schema registry on every node; see Cluster.RegistryURL.
func Registry() Option {
	return func(o *options) error {
		o.registry = true
		return nil
	}
}

// Setting sets a key of server.properties on every node. An invalid value fails the test, and so does a key that is
// unknown or that names ids, roles, addresses or directories, which Start chooses.
func Setting(key, value string) Option {
	return func(o *options) error {
		key := strings.TrimSpace(key)
		switch key {
		case "node.id", "broker.id", "process.roles", "listeners", "advertised.listeners", "controller.listener.names",
			"controller.quorum.voters", "controller.quorum.bootstrap.servers", "log.dir", "log.dirs", "metadata.log.dir":
			return fmt.Errorf("Setting(%q): Start chooses the value of this key", key)
		}
		o.settings[key] = value
		return nil
	}
}

// Topic creates a topic. Each of configs has the form "cleanup.policy=compact".
func Topic(name string, partitions int32, configs ...string) Option {
	return func(o *options) error {
		topic := kmsg.NewCreateTopicsRequestTopic()
		topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, partitions, -1
		for _, c := range configs {
			key, value, ok := strings.Cut(c, "=")
			if !ok {
				return fmt.Errorf("Topic(%q): the config %q is not of the form key=value", name, c)
			}
			topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
		}
		o.topics = append(o.topics, topic)
		return nil
	}
}

func newOptions(opts []Option) (*options, error) {
	o := &options{nodes: 1, settings: map[string]string{}}
	var errs []error
	for _, apply := range opts {
		errs = append(errs, apply(o))
	}
	return o, errors.Join(errs...)
}

func (n *Node) configure(o *options, voters string) error {
	listeners := "CLIENT://" + n.clientAddr + ",INTERNAL://" + n.internalAddr + ",CONTROLLER://" + n.controllerAddr
	settings := map[string]string{
		"node.id":                              strconv.Itoa(int(n.id)),
		"process.roles":                        "broker,controller",
		"log.dirs":                             n.dir,
		"listeners":                            listeners,
		"listener.security.protocol.map":       "CLIENT:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT",
		"inter.broker.listener.name":           "INTERNAL",
		"controller.listener.names":            "CONTROLLER",
		"controller.quorum.voters":             voters,
		"default.replication.factor":           strconv.Itoa(min(o.nodes, 3)),
		"group.initial.rebalance.delay.ms":     "0",
		"offsets.topic.num.partitions":         "3",
		"transaction.state.log.num.partitions": "3",
	}
	if o.registry {
		settings[config.KeyRegistryListener] = n.registryAddr
	}
	maps.Copy(settings, o.settings)
	var overrides []string
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		overrides = append(overrides, key+"="+settings[key])
	}
	static, warnings, err := config.Load("settings", nil, overrides)
	if err != nil {
		return err
	}
	for _, w := range warnings {
		if w.Ignored {
			return errors.New(w.Message)
		}
		if n.id == 1 {
			n.cluster.t.Logf("weirtest: %s", w.Message)
		}
	}
	n.static = static
	n.config, err = static.Node()
	return err
}
