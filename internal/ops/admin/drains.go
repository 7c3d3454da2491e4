package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/node/metadata/drain"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/racks"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

const (
	rebalanceKey         = "auto.leader.rebalance.enable"
	rebalanceIntervalKey = "leader.imbalance.check.interval.seconds"

	headStart   = 250 * time.Millisecond // of one broker, before the next is asked as well
	sickTimeout = 3 * time.Second        // for a request that a sick node may hold up
)

// ErrNoDrains means that no broker knows drains.
var ErrNoDrains = errors.New("this cluster cannot drain a broker: it runs Apache Kafka")

// Drains is what one broker knows about drains.
type Drains struct {
	// Supported is false if that broker runs Apache Kafka. The other fields are then empty.
	Supported bool
	drain.Report
	Automatic bool // weir.auto.drain.enable
	// RebalanceInterval is how often leaderships return to their preferred replicas, or 0 if they do not.
	RebalanceInterval time.Duration

	rackSettings map[string]string
}

// ReadDrains returns the drains from the first of the brokers that knows them.
// It needs DESCRIBE_CONFIGS on the cluster.
func ReadDrains(ctx context.Context, c *client.Client, brokers []int32) (Drains, error) {
	var failure error
	for _, id := range brokers {
		d, err := readDrainsAt(ctx, c, id, id)
		if d.Supported || client.IsUnauthorized(err) {
			return d, err
		}
		failure = cmp.Or(failure, err)
	}
	return Drains{}, failure
}

func readDrainsAt(ctx context.Context, c *client.Client, node, broker int32) (Drains, error) {
	keys := []string{
		drain.ReportKey.Name(), drain.AutomaticKey, rebalanceKey, rebalanceIntervalKey,
		config.KeyMinRacks, config.KeyMinRacksStrict,
	}
	row, err := c.DescribeKeys(ctx, node, client.BrokerResource(broker), keys...)
	if err != nil {
		return Drains{}, fmt.Errorf("broker %d: %w", broker, err)
	}
	return decodeDrains(row)
}

func decodeDrains(row kmsg.DescribeConfigsResponseResource) (Drains, error) {
	values := client.ValuesOf(row)
	if !drain.ReportKey.IsIn(values) {
		return Drains{}, nil
	}
	d := Drains{Supported: true, Automatic: config.IsTrue(values[drain.AutomaticKey]), rackSettings: values}
	if err := drain.ReportKey.Read(values, &d.Report); err != nil {
		return Drains{}, err
	}
	seconds, err := strconv.Atoi(values[rebalanceIntervalKey])
	if err == nil && config.IsTrue(values[rebalanceKey]) {
		d.RebalanceInterval = time.Duration(seconds) * time.Second
	}
	for _, entry := range row.Configs {
		if entry.Source == kmsg.ConfigSourceStaticBrokerConfig { // a file's rule about racks is not in force
			delete(d.rackSettings, entry.Name)
		}
	}
	return d, nil
}

// Drainer drains and returns one broker, which may be too sick to respond. So it talks to another one. Close it.
type Drainer struct {
	Drains  // when it was opened or refreshed
	Broker  int32
	Brokers []Broker // all that are registered, with their drains

	c      *client.Client
	source int32 // the broker that c is connected to
}

// OpenDrainer connects to a broker that knows drains, and to the given one only if no other responds.
// It returns ErrNoDrains if there is none. An id of -1 avoids no broker.
func OpenDrainer(ctx context.Context, c *client.Client, id int32) (*Drainer, error) {
	brokers, _, err := client.FirstSuccess(ctx, c.Seeds(), headStart,
		func(ctx context.Context, address string) ([]Broker, error) { return listBrokersAt(ctx, c, address) })
	if err != nil {
		return nil, err
	}
	var others, itself []Broker
	for _, b := range brokers {
		if b.Alive() && b.ID == id {
			itself = append(itself, b)
		} else if b.Alive() {
			others = append(others, b)
		}
	}
	drains, source, err := raceForDrains(ctx, c, others, surveyTimeout)
	if err != nil && len(itself) > 0 {
		var ownErr error
		drains, source, ownErr = raceForDrains(ctx, c, itself, sickTimeout)
		if ownErr == nil || len(others) == 0 {
			err = ownErr
		}
	}
	if err != nil {
		return nil, explainRefusal(err)
	}
	conn, err := c.OpenAt(source.Address)
	if err != nil {
		return nil, err
	}
	d := &Drainer{Drains: drains, Broker: id, c: conn, source: source.ID}
	d.Brokers, err = listBrokers(ctx, conn) // the bootstrap server may be fenced, with old metadata
	if err != nil {
		d.Close()
		return nil, err
	}
	(&Cluster{Brokers: d.Brokers}).SetDrains(drains.Drained)
	return d, nil
}

// Refresh reads the drains again.
func (d *Drainer) Refresh(ctx context.Context) error {
	drains, err := readDrainsAt(ctx, d.c, client.AnyNode, d.source)
	if err == nil {
		d.Drains = drains
	}
	return err
}

// Close closes its connection.
func (d *Drainer) Close() { d.c.Close() }

func raceForDrains(
	ctx context.Context, c *client.Client, brokers []Broker, timeout time.Duration,
) (Drains, Broker, error) {
	return client.FirstSuccess(ctx, brokers, headStart, func(ctx context.Context, b Broker) (Drains, error) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		conn, err := c.OpenAt(b.Address)
		if err != nil {
			return Drains{}, err
		}
		defer conn.Close()
		drains, err := readDrainsAt(ctx, conn, client.AnyNode, b.ID)
		if err == nil && !drains.Supported {
			err = ErrNoDrains
		}
		return drains, err
	})
}

func listBrokersAt(ctx context.Context, c *client.Client, address string) ([]Broker, error) {
	conn, err := c.OpenAt(address)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	return listBrokers(ctx, conn)
}

func listBrokers(ctx context.Context, c *client.Client) ([]Broker, error) {
	var cluster Cluster
	err := cluster.ReadBrokers(ctx, c)
	return cluster.Brokers, err
}

// CheckBroker returns an error unless the id is that of a registered broker.
func (d *Drainer) CheckBroker(ctx context.Context) error {
	var ids []int32
	for _, b := range d.Brokers {
		ids = append(ids, b.ID)
	}
	if slices.Contains(ids, d.Broker) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, sickTimeout)
	defer cancel()
	voters, _ := listVoters(ctx, d.c) // they only refine the error
	if slices.Contains(voters, d.Broker) {
		return Refusef("node %d is only a controller, and a drain applies to brokers", d.Broker)
	}
	return Refusef("there is no broker %d; the brokers are %s", d.Broker, cli.Join(ids, ", "))
}

// Check returns the reason why the broker cannot be drained, if there is one.
func (d *Drainer) Check(ctx context.Context) error {
	if err := d.CheckBroker(ctx); err != nil || len(d.Unable) == 0 {
		return err
	}
	return &cli.Failure{
		Text: "these nodes run Apache Kafka, and would ignore a drain: " + cli.Join(d.Unable, ", "),
		Hint: "upgrade them, or unregister those that are gone", Code: 1,
	}
}

// Drain stores a manual drain, also in place of an automatic one. It does not wait for the leaderships to move.
func (d *Drainer) Drain(ctx context.Context) error {
	return d.alter(ctx, client.Set(image.DrainKey(d.Broker), string(drain.Manual)))
}

// Return ends the broker's drain, if it has one.
func (d *Drainer) Return(ctx context.Context) error {
	return d.alter(ctx, client.Unset(image.DrainKey(d.Broker)))
}

func (d *Drainer) alter(ctx context.Context, change kmsg.IncrementalAlterConfigsRequestResourceConfig) error {
	return explainRefusal(d.c.Alter(ctx, client.Resource{Type: kmsg.ConfigResourceTypeBroker}, change))
}

func explainRefusal(err error) error {
	if !client.IsUnauthorized(err) {
		return err
	}
	return &cli.Failure{
		Text: err.Error(), Code: 1, Cause: err,
		Hint: "listing drains needs DESCRIBE and DESCRIBE_CONFIGS on the cluster, and changing them ALTER_CONFIGS too",
	}
}

// ReadCluster returns the brokers and the partitions that this client may see, without the topics' settings.
func (d *Drainer) ReadCluster(ctx context.Context) (*Cluster, error) {
	cluster := &Cluster{}
	if err := cluster.ReadBrokers(ctx, d.c); err != nil {
		return nil, err
	}
	if _, err := cluster.ReadTopics(ctx, d.c, client.Routed); err != nil {
		return nil, err
	}
	cluster.SetDrains(d.Drained)
	return cluster, nil
}

// CheckTopicsVisible returns an error unless ReadCluster is known to return every topic.
func (d *Drainer) CheckTopicsVisible(ctx context.Context) error {
	return d.c.CheckTopicsVisible(ctx, d.source)
}

// Preview returns what a drain does to the broker as it is now.
func (d *Drainer) Preview(ctx context.Context) (DrainPreview, error) {
	cluster, err := d.ReadCluster(ctx)
	if err != nil {
		return DrainPreview{}, err
	}
	unread, err := d.readMinInSync(ctx, cluster)
	if err != nil {
		return DrainPreview{}, err
	}
	quorum, err := d.askController(ctx, cluster)
	if err != nil {
		unread = append(unread, "the quorum's leader and the reassignments: "+err.Error())
	}
	preview := cluster.PreviewDrain(d.Broker, d.RackRule())
	preview.Unread = unread
	if err := d.CheckTopicsVisible(ctx); err != nil {
		preview.Unread, preview.MayMissTopics = append(unread, "hidden topics: "+err.Error()), true
	}
	for _, v := range quorum.CurrentVoters {
		if v.ReplicaID == d.Broker {
			preview.LeadsQuorum = quorum.LeaderID == d.Broker
		} else if !cluster.IsDrained(v.ReplicaID) {
			preview.HasQuorumSuccessor = true
		}
	}
	return preview, nil
}

// RackRule returns the rule of weir.min.insync.racks.
func (d *Drainer) RackRule() racks.Rule {
	byBroker := map[int32]string{}
	for _, b := range d.Brokers {
		byBroker[b.ID] = b.Rack
	}
	return racks.Parse(d.rackSettings, byBroker)
}

// MeasureLags is Cluster.MeasureDrainLags for a result of ReadCluster. It adds to the cluster what DescribeLag needs,
// and returns what it could not read of that.
func (d *Drainer) MeasureLags(ctx context.Context, cluster *Cluster) (_ map[int32]DrainLag, unread []string) {
	if len(d.Drained) == 0 {
		return nil, nil
	}
	unread, err := d.readMinInSync(ctx, cluster)
	if err != nil {
		unread = append(unread, "min.insync.replicas: "+err.Error())
	}
	if _, err := d.askController(ctx, cluster); err != nil {
		unread = append(unread, "the reassignments: "+err.Error())
	}
	return cluster.MeasureDrainLags(ctx, d.c, LongLagWatch), unread
}

func (d *Drainer) readMinInSync(ctx context.Context, cluster *Cluster) (unread []string, _ error) {
	const key = "min.insync.replicas"
	var names []string
	for _, t := range cluster.Topics {
		names = append(names, t.Name)
	}
	if len(names) == 0 {
		return nil, nil
	}
	configs, err := d.c.TopicConfigs(ctx, client.AnyNode, names, key)
	if configs == nil {
		return nil, err
	}
	if err != nil {
		unread = append(unread, key+" of "+err.Error())
	}
	for i, name := range names {
		cluster.Topics[i].MinInSync, _ = strconv.Atoi(configs[name][key]) // 0 stands for unknown
	}
	return unread, nil
}

// askController adds the reassignments to the cluster, and returns the quorum. The controller may be the sick node, so
// it gets little time, and a connection whose backlog delays nothing else.
func (d *Drainer) askController(
	ctx context.Context, cluster *Cluster,
) (quorum kmsg.DescribeQuorumResponseTopicPartition, _ error) {
	ctx, cancel := context.WithTimeout(ctx, sickTimeout)
	defer cancel()
	conn, err := d.c.OpenAt(d.c.Seeds()[0])
	if err != nil {
		return quorum, err
	}
	defer conn.Close()
	resp, err := client.Send[*kmsg.DescribeQuorumResponse](ctx, conn, "describeMetadataQuorum", client.QuorumRequest())
	if err != nil {
		return quorum, err
	}
	quorum, err = client.QuorumState(resp)
	if err != nil {
		return quorum, err
	}
	cluster.Reassignments, err = ReadReassignments(ctx, conn, client.Routed)
	return quorum, err
}
