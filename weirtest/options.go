package weirtest

import (
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/broker/localcluster"
)

// Option changes what Start starts.
type Option func(*options) error

type options localcluster.Options

// Nodes sets the number of nodes, from 1 to 9. Topics have as many replicas, but at most three, unless
// default.replication.factor is set.
func Nodes(n int) Option {
	return func(o *options) error {
		if n < 1 || n > localcluster.MaxNodes {
			return fmt.Errorf("Nodes(%d): a cluster has 1 to %d nodes", n, localcluster.MaxNodes)
		}
		o.Nodes = n
		return nil
	}
}

// Registry serves the schema registry on every node; see Cluster.RegistryURL.
func Registry() Option {
	return func(o *options) error {
		o.Registry = true
		return nil
	}
}

// Setting sets a key of server.properties on every node. An invalid value fails the test, and so does a key that is
// unknown or that names ids, roles, addresses or directories, which Start chooses.
func Setting(key, value string) Option {
	return func(o *options) error {
		key := strings.TrimSpace(key)
		if localcluster.IsReserved(key) {
			return fmt.Errorf("Setting(%q): Start chooses the value of this key", key)
		}
		o.Settings[key] = value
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
		o.Topics = append(o.Topics, topic)
		return nil
	}
}

func newOptions(opts []Option) (*options, error) {
	o := &options{Nodes: 1, Version: "weirtest", Settings: map[string]string{}}
	var errs []error
	for _, apply := range opts {
		errs = append(errs, apply(o))
	}
	return o, errors.Join(errs...)
}
