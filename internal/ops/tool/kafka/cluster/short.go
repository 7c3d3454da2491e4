package cluster

import (
	"cmp"
	"context"
	"errors"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/node/metadata/drain"
	"weir/internal/node/metadata/policy"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/doctor"
	"weir/internal/ops/admin/setting"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

// AllBrokers stands for the cluster-wide settings instead of one broker's.
const AllBrokers = -1

type overview struct {
	id                 string
	topics, partitions int // without the internal topics
	brokers            cli.Table
}

func readOverview(ctx context.Context, s *short.Session) (overview, error) {
	c := s.Client
	cluster, err := c.Cluster(ctx, "describeCluster", true)
	if err != nil {
		return overview{}, err
	}
	topics, err := c.AllTopics(ctx, true)
	if err != nil {
		return overview{}, err
	}
	o := overview{id: cluster.ClusterID}
	o.brokers.Columns = []string{"id", "address", "rack", "state", "leaders", "replicas", "drain"}
	leaders, replicas := map[int32]int{}, map[int32]int{}
	for _, t := range topics {
		if !t.IsInternal {
			o.topics, o.partitions = o.topics+1, o.partitions+len(t.Partitions)
		}
		for _, p := range t.Partitions {
			leaders[p.Leader]++
			for _, id := range p.Replicas {
				replicas[id]++
			}
		}
	}
	slices.SortFunc(cluster.Brokers, func(a, b kmsg.DescribeClusterResponseBroker) int { return cmp.Compare(a.NodeID, b.NodeID) })
	drained := readDrained(ctx, s, cluster.Brokers)
	for _, b := range cluster.Brokers {
		var rack, origin any
		if drained[b.NodeID] != "" {
			origin = string(drained[b.NodeID])
		}
		if b.Rack != nil {
			rack = *b.Rack
		}
		state := "up"
		if b.IsFenced {
			state = "down"
		}
		address := net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
		o.brokers.Add(b.NodeID, address, rack, state, leaders[b.NodeID], replicas[b.NodeID], origin)
	}
	return o, nil
}

// readDrained only warns of a failure, because the rest of the overview needs fewer rights and fewer brokers.
func readDrained(
	ctx context.Context, s *short.Session, brokers []kmsg.DescribeClusterResponseBroker,
) map[int32]drain.Origin {
	const (
		timeout     = 2 * time.Second // clients may be unable to reach a drained broker
		maxAttempts = 3
	)
	isDown := func(b kmsg.DescribeClusterResponseBroker) bool { return b.IsFenced }
	up := slices.DeleteFunc(slices.Clone(brokers), isDown)
	var failure error
	for _, b := range up[:min(len(up), maxAttempts)] {
		limited, cancel := context.WithTimeout(ctx, timeout)
		drains, err := admin.ReadDrains(limited, s.Client, []int32{b.NodeID})
		cancel()
		if err == nil {
			return drains.Drained
		}
		failure = err
	}
	if failure != nil {
		s.Errorf("Warning: drains are not shown: %v", failure)
	}
	return nil
}

// Info prints the cluster's id, its size and its brokers.
func Info(ctx context.Context, s *short.Session) error {
	o, err := readOverview(ctx, s)
	if err != nil {
		return err
	}
	if s.IsData() {
		row := []any{o.id, o.topics, o.partitions, short.Objects(o.brokers)}
		return s.Print(cli.Table{Columns: []string{"clusterId", "topics", "partitions", "brokers"}, Rows: [][]any{row}})
	}
	s.Printf("Cluster %s: %s, %s, %s\n\n",
		o.id, cli.Count(len(o.brokers.Rows), "broker"), cli.Count(o.topics, "topic"),
		cli.Count(o.partitions, "partition"))
	return s.Print(o.brokers)
}

// Brokers prints the registered brokers.
func Brokers(ctx context.Context, s *short.Session) error {
	o, err := readOverview(ctx, s)
	if err != nil {
		return err
	}
	return s.Print(o.brokers)
}

// Health prints the state of brokers and partitions. It fails if one of the doctor's findings makes the cluster unhealthy.
func Health(ctx context.Context, s *short.Session) error {
	c, err := doctor.Collect(ctx, s.Client, doctor.Options{Quick: true, SkipSlowBrokers: true})
	if err != nil {
		return err
	}
	down := []int32{}
	for _, b := range c.Brokers {
		if !b.Alive() {
			down = append(down, b.ID)
		}
	}
	counts := map[admin.Health]int{}
	c.EachPartition(func(t admin.Topic, p admin.Partition) { counts[c.ObservedHealth(t, p)]++ })
	var controller any
	if !c.Quorum.Lost && len(c.Quorum.Voters) > 0 {
		controller = c.Quorum.Leader
	}
	offline, belowMin, under := counts[admin.Leaderless]+counts[admin.LeaderSilent], counts[admin.BelowMinISR], counts[admin.UnderReplicated]
	faults := slices.DeleteFunc(doctor.Check(c), func(f doctor.Finding) bool { return !f.Unhealthy() })
	healthy := len(faults) == 0
	columns := []string{
		"healthy", "controller", "up", "down", "offline", "below-min-isr", "under-replicated", "drained",
	}
	if s.IsData() {
		columns = []string{
			"healthy", "controller", "brokersUp", "brokersDown", "offline", "belowMinIsr", "underReplicated",
			"brokersDrained",
		}
	}
	table := cli.Table{Columns: columns}
	table.Add(healthy, controller, short.List(c.Living()), down, offline, belowMin, under, short.List(c.ListDrained()))
	if err := s.Print(table); err != nil || healthy {
		return err
	}
	for _, f := range faults {
		s.Errorf("%s", f.Title)
	}
	for _, what := range c.Unread {
		s.Errorf("not examined: %s", what)
	}
	return &cli.Failure{Text: "The cluster is not known to be healthy.", Hint: "weir doctor shows the causes and their fixes", Code: 1}
}

// brokerSettings reads one broker's settings, or for AllBrokers those of the first that is up.
func brokerSettings(ctx context.Context, c *client.Client, broker int32) ([]short.Setting, int32, error) {
	switch up, err := c.NodeIDs(ctx, "describeCluster"); {
	case err != nil:
		return nil, 0, err
	case len(up) == 0:
		return nil, 0, errors.New("no broker is up")
	case broker == AllBrokers:
		broker = up[0]
	case !slices.Contains(up, broker):
		return nil, 0, cli.Failf("broker %d is not among those that are up: %s", broker, cli.Join(up, ", "))
	}
	settings, err := setting.ReadToShow(ctx, c, brokerResource(broker))
	return settings, broker, err
}

func brokerResource(broker int32) client.Resource {
	r := client.Resource{Type: kmsg.ConfigResourceTypeBroker}
	if broker != AllBrokers {
		r.Name = strconv.Itoa(int(broker))
	}
	return r
}

// Config prints a broker's settings: the given keys, those that are not defaults, or all.
func Config(ctx context.Context, s *short.Session, broker int32, keys []string, all bool) error {
	settings, read, err := brokerSettings(ctx, s.Client, broker)
	if err != nil {
		return err
	}
	if all || len(keys) > 0 {
		settings, err = setting.AddUnset(ctx, s.Client, read, settings)
		if err != nil {
			return err
		}
	}
	table, err := short.SettingsTable(settings, keys, all)
	if err != nil {
		return err
	}
	if broker == AllBrokers {
		s.Hint("these are the settings of broker %d; --broker chooses another", read)
	}
	return s.Print(table)
}

// Set changes dynamic settings, given as KEY=VALUE, of one broker or of AllBrokers.
func Set(ctx context.Context, s *short.Session, broker int32, args []string) error {
	edits, err := setting.ParseEdits(args)
	if err != nil {
		return err
	}
	rules := policy.RuleKeys()
	for _, edit := range edits {
		if strings.HasPrefix(edit.Key, policy.RulePrefix) && !slices.Contains(rules, edit.Key) {
			return short.NotFound("rule", edit.Key, rules, "the rules are "+strings.Join(rules, ", "))
		}
		if config.IsFileOnly(edit.Key) { // Apache Kafka would store it
			return &cli.Failure{Text: "only a file can set " + edit.Key, Hint: editFiles, Code: 1}
		}
		if reason := config.ExplainMisplaced(edit.Key, *edit.Value); reason != "" { // and so would this
			return cli.Failf("%s", reason)
		}
		hintAtFileKey(s, edit)
	}
	return configure(ctx, s, broker, edits)
}

const editFiles = "edit each node's file, and restart the nodes one at a time"

// hintAtFileKey says how to change a key that only a file can set. The broker decides, since its version may differ.
func hintAtFileKey(s *short.Session, edit setting.Edit) {
	k, known := config.Lookup(config.ScopeBroker, edit.Key)
	if !known || k.Update != config.ReadOnly {
		return
	}
	if first, _ := config.Lookup(config.ScopeBroker, k.Synonyms[0]); first.Update != config.ReadOnly {
		s.Hint("only a file can set %s; use %s=%s", k.Name, first.Name, k.Normalize(*edit.Value))
	} else {
		s.Hint("only a file can set %s; %s", k.Name, editFiles)
	}
}

// Unset removes dynamic settings of one broker or of AllBrokers.
func Unset(ctx context.Context, s *short.Session, broker int32, keys []string) error {
	return configure(ctx, s, broker, short.Resets(keys))
}

func configure(ctx context.Context, s *short.Session, broker int32, edits []setting.Edit) error {
	current, read, err := brokerSettings(ctx, s.Client, broker)
	if err != nil {
		return err
	}
	for _, edit := range edits { // brokers do not list every key until it is set
		_, known := config.Lookup(config.ScopeBroker, edit.Key)
		if known || strings.HasPrefix(edit.Key, "listener.name.") || config.IsFileOnly(edit.Key) {
			current = append(current, short.Setting{Name: edit.Key})
		}
	}
	return s.Configure(ctx, brokerResource(broker), brokerResource(read), current, edits)
}
