// Package client connects command-line tools to a cluster, Weir's or Apache Kafka's: they are plain Kafka clients.
//
//	client.go      Connect
//	command.go     what a client needs from the command that it works for
//	send.go        the path of every request; route.go: its server; retry.go: what is retried; failure.go: its errors
//	transaction.go a change of a transactional id, which is repeated only if it is still needed
//	library.go     access to franz-go's clients
//	find.go        which cluster a command means; pipe.go: settings that can be read only once
//	announce.go    naming that cluster before a change
//	address.go     the spellings of host:port
//	dial.go        connections, which avoid bootstrap servers that do not respond
//	failover.go    closing those to a broker that has dropped out of the cluster
//	brokers.go     requests for one broker in particular, or for all coordinators
//	waiting.go     hints that say what a tool is waiting for
//	keys.go        hints about unknown settings
//	observe.go     the responses that producers and consumers get
//	topics.go      topics, patterns of names, reassignments; partition.go: the name of a partition
//	nodes.go       brokers, controllers and coordinators; quorum.go: the metadata quorum and its failovers
//	hidden.go      whether ACLs hide topics from this client
//	rights.go      what brokers report about its rights; right.go: one right; operations.go: those in responses
//	withhold.go    the reads that it does not send because they would be denied
//	configs.go     settings of topics, brokers and others
//	properties.go  --command-config: the keys of Apache Kafka's clients, as settings of ours
//	settings.go    reads such settings one by one, checks them, and knows those that mean nothing to us
//	producer.go    a producer with the settings and defaults of Apache Kafka's
//	consumer.go    the same for consumers, share groups included; balancer.go: who gets which partition
//	sasl.go        PLAIN, SCRAM and OAUTHBEARER; httplogin.go: the same credentials for the schema registry
package client

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/network/dropout"
	"weir/internal/ops/cli"
)

// Options say which cluster is meant.
type Options struct {
	Bootstrap   string // --bootstrap-server or --bootstrap-controller: host:port,…
	Controllers bool   // Bootstrap are controllers
	Config      string // file of --command-config; "" for none
	// Properties are settings from flags; they win over those of the file.
	Properties []string // key=value
	Name       string   // client.id, unless the settings have one
	Env        Command  // for hints about unknown settings and long waits; nil for none
	// Login replaces the SASL credentials of the settings; nil for theirs.
	Login sasl.Mechanism
	// Observe, unless nil, sees each Produce, Fetch and Metadata response, whose errors the library retries without calling any
	// hook. It is called concurrently, and must not keep the records.
	Observe func(address string, resp kmsg.Response)
	// Rights, unless nil, keeps the client from sending reads that would be denied.
	Rights *Rights
	// Doctor is set by weir doctor, whose hints must not recommend it.
	Doctor bool
	// Buffers bounds the decompression of fetched records. A client inside a node must have it.
	Buffers *batch.Pool

	consumer bool     // set by NewConsumer
	open     openFunc // nil for TCP
	quorum   []string // if Bootstrap is the active controller: all controllers
}

// Flags returns the flags with which another command reaches the same cluster.
func (o Options) Flags() string {
	flags := "--bootstrap-server " + cli.Quote(o.Bootstrap)
	if o.Controllers {
		flags = "--bootstrap-controller " + cli.Quote(o.Bootstrap)
	}
	if o.Config != "" {
		flags += " --command-config " + cli.Quote(o.Config)
	}
	return flags
}

// Client is a connection to a cluster. Close it.
type Client struct {
	library
	Props   Properties
	Buffers *batch.Pool // that of Options; may be nil

	waits       *waitReporter
	name        string
	bootstrap   string
	controllers bool
	login       sasl.Mechanism
	rights      *Rights
	seeds       []string
	changes     *changeTracker
	noteTopic   func(string)
	preferred   atomic.Int32 // the index in servers that sendToAny tries first

	lastResponse atomic.Pointer[lastResponse]
}

// How Weir's commands introduce themselves to brokers.
const (
	SoftwareName    = "weir"
	SoftwareVersion = "1"
)

// apiTimeout is the default of default.api.timeout.ms for silent nodes and for the library's lookups.
const apiTimeout = 5 * time.Second

// maxResponseBytes leaves room for a list of millions of groups, which cannot be asked for in parts. It is less than
// the size that a TLS alert seems to announce, so that the library still recognizes one.
const maxResponseBytes = 320 << 20

// Connect prepares a client; the first request dials. Further options are for those that produce and consume.
func Connect(o Options, more ...kgo.Opt) (*Client, error) {
	props, err := Load(o.Config, o.Properties)
	if err != nil {
		return nil, err
	}
	s := &settings{props: props}
	if s.checkTimeouts(); s.err != nil {
		return nil, s.err
	}
	if o.Env != nil && o.Config != "" && len(props) == 0 {
		o.Env.Hint("%s has no settings", o.Config)
	}
	if o.Env != nil && props["process.roles"] == "" { // add-controller takes a node's file
		props.HintUnknown(o.Env)
	}
	return Open(o, props, more...)
}

// Open is Connect with settings that have been loaded.
func Open(o Options, props Properties, more ...kgo.Opt) (*Client, error) {
	seeds, err := addresses(o.Bootstrap)
	if err != nil {
		return nil, err
	}
	opts := []kgo.Opt{
		kgo.SeedBrokers(seeds...), kgo.ClientID(props.Or("client.id", o.Name)), kgo.SoftwareNameAndVersion(SoftwareName, SoftwareVersion),
		libraryRetries(props.Duration("default.api.timeout.ms", apiTimeout)),
		kgo.BrokerMaxReadBytes(maxResponseBytes),
		kgo.MetadataMinAge(10 * time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 50*time.Millisecond + rand.N(50*time.Millisecond) }),
	}
	conf, secure, err := readSecurity(props, o.Login)
	if err != nil {
		return nil, err
	}
	waits := newWaitReporter(o.Env, props)
	waits.doctor = o.Doctor
	open := o.open
	if open == nil {
		open = func(ctx context.Context, address string) (net.Conn, error) { return openConn(ctx, conf, address) }
	}
	unwatched := kgo.Dialer(func(ctx context.Context, _, address string) (net.Conn, error) { return open(ctx, address) })
	view := &clusterView{
		seeds: slices.Concat(seeds, o.quorum), controllers: o.Controllers, probeOpts: slices.Concat(opts, secure, []kgo.Opt{unwatched}),
	}
	d := newDialer(open, seeds, waits, dropout.Options{
		Known: view.addresses, Open: view.openProbe, Dropped: func() { refreshMetadata(view.library) }, Clock: clock.System{},
	})
	d.observe = o.Observe
	changes := &changeTracker{env: o.Env, consumer: o.consumer}
	hooks := kgo.WithHooks(d, view, waits, changes)
	opts = append(opts, kgo.OnRebootstrapRequired(waits.hintMisrouted))
	kc, err := kgo.NewClient(slices.Concat(opts, secure, []kgo.Opt{kgo.Dialer(d.dial), hooks}, more)...)
	if err != nil {
		return nil, err
	}
	return &Client{
		Buffers: o.Buffers,
		library: kc, Props: props, waits: waits, noteTopic: view.noteTopic, rights: o.Rights,
		name: o.Name, bootstrap: o.Bootstrap, controllers: o.Controllers, changes: changes, login: o.Login, seeds: seeds,
	}, nil
}

// OpenAt returns a client of another address, with the same settings and credentials.
func (c *Client) OpenAt(address string) (*Client, error) {
	return Open(Options{Bootstrap: address, Name: c.name, Login: c.login, Rights: c.rights}, c.Props)
}

// OpenAgain returns another client of the same cluster and user, with options for producing or consuming.
func (c *Client) OpenAgain(more ...kgo.Opt) (*Client, error) {
	return Open(Options{Bootstrap: c.bootstrap, Name: c.name, Login: c.login, Rights: c.rights}, c.Props, more...)
}

// ConnectTo is Connect for a tool whose flags include cli.Where.
func ConnectTo(e Command, p *cli.Parsed) (*Client, error) {
	return Connect(Options{
		Bootstrap: p.Value("bootstrap-server") + p.Value("bootstrap-controller"), Controllers: p.Has("bootstrap-controller"),
		Config: p.Or("command-config", p.Value("config")), Name: e.ClientID(), Env: e,
	})
}

// ConnectWith is Connect for a tool whose flags are a cli.Jopt, with --bootstrap-server or --bootstrap-controller, and
// --command-config (--admin.config in older tools). Settings, as key=value, win over the file's.
func ConnectWith(e Command, g *cli.Given, settings ...string) (*Client, error) {
	o := Options{
		Bootstrap: g.Or("bootstrap-controller", g.Value("bootstrap-server")), Controllers: g.Has("bootstrap-controller"),
		Config: g.Or("admin.config", g.Value("command-config")), Properties: settings, Name: e.ClientID(), Env: e,
	}
	if o.Config != "" {
		if _, err := os.Stat(o.Config); err != nil {
			return nil, &cli.Failure{Text: o.Config, Hint: err.Error(), Code: 1}
		}
	}
	c, err := Connect(o)
	if errors.As(err, new(invalidSetting)) {
		return nil, err
	}
	return c, cli.Wrap(chooseWording(e, "Failed to create new KafkaAdminClient\n", ""), err)
}

// TimeoutMs is how long a cluster may work on a request.
func (c *Client) TimeoutMs() int32 {
	return int32(c.Props.Duration("request.timeout.ms", 30*time.Second).Milliseconds())
}

// Single is the result in the answer to a request about one thing.
func Single[T any](results []T) (T, error) {
	if len(results) != 1 {
		var none T
		return none, fmt.Errorf("the response has %d results instead of one", len(results))
	}
	return results[0], nil
}

func hostPort(host string, port int32) string { return net.JoinHostPort(host, strconv.Itoa(int(port))) }

// Seeds returns the addresses of the bootstrap servers.
func (c *Client) Seeds() []string { return slices.Clone(c.seeds) }
