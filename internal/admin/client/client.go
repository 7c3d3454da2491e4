// Package client connects command-line tools to a cluster, Weir's or Apache Kafka's: they are plain Kafka clients.
//
//	client.go      Connect, and requests to a broker, to the controller, to all brokers
//	library.go     access to franz-go's clients
//	find.go        which cluster a command means; pipe.go: settings that can be read only once
//	announce.go    naming that cluster before a change
//	address.go     the spellings of host:port
//	dial.go        connections, which avoid bootstrap servers that do not respond
//	waiting.go     hints that say what a tool is waiting for
//	keys.go        hints about unknown settings
//	seeds.go       requests to whichever bootstrap server answers
//	topics.go      topics, patterns of names, reassignments; partition.go: the name of a partition
//	hidden.go      whether ACLs hide topics from this client
//	configs.go     settings of topics, brokers and others
//	properties.go  --command-config: the keys of Apache Kafka's clients, as settings of ours
//	settings.go    reads such settings one by one, checks them, and knows those that mean nothing to us
//	producer.go    a producer with the settings and defaults of Apache Kafka's
//	consumer.go    the same for consumers, share groups included; balancer.go: who gets which partition
//	sasl.go        PLAIN, SCRAM and OAUTHBEARER
//	retry.go       what is refused for a moment is asked again
//	failure.go     what a failed request is called by Apache Kafka's tools, and a line that helps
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
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"

	"weir/internal/cli"
)

// Options say which cluster is meant.
type Options struct {
	Bootstrap   string // --bootstrap-server or --bootstrap-controller: host:port,…
	Controllers bool   // Bootstrap are controllers
	Config      string // file of --command-config; "" for none
	// Properties are settings from flags; they win over those of the file.
	Properties []string // key=value
	Name       string   // client.id, unless the settings have one
	Env        *cli.Env // for hints about unknown settings and long waits; nil for none
	// Login replaces the SASL credentials of the settings; nil for theirs.
	Login sasl.Mechanism
	// AvoidSilent makes Ask look for a broker that responds, at the cost of a round trip, for requests that any can serve.
	AvoidSilent bool
	// Doctor is set by weir doctor, whose hints must not recommend it.
	Doctor bool

	consumer bool // set by NewConsumer
}

// Client is a connection to a cluster. Close it.
type Client struct {
	library
	Props Properties

	waits       *waitReporter
	name        string
	bootstrap   string
	controllers bool
	avoidSilent bool
	login       sasl.Mechanism

	seedsMu sync.Mutex // guards seeds, and those of the client library
	seeds   []string   // the bootstrap servers, first the one that answered last
}

// apiTimeout is how long a cluster is asked for when nothing answers, unless default.api.timeout.ms says otherwise. Apache
// Kafka's tools wait a minute; a person at a terminal wants to know at once.
const apiTimeout = 5 * time.Second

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
	wait := props.Duration("default.api.timeout.ms", apiTimeout)
	opts := []kgo.Opt{
		kgo.SeedBrokers(seeds...), kgo.ClientID(props.Or("client.id", o.Name)),
		kgo.RetryTimeout(wait),
		kgo.MetadataMinAge(10 * time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 50*time.Millisecond + rand.N(50*time.Millisecond) }),
	}
	conf, secure, err := readSecurity(props, o.Login)
	if err != nil {
		return nil, err
	}
	waits := newWaitReporter(o.Env, props)
	waits.doctor = o.Doctor
	d := newDialer(conf, seeds, waits)
	hooks := kgo.WithHooks(d, waits, changeAnnouncer{env: o.Env, consumer: o.consumer})
	opts = append(opts, kgo.OnRebootstrapRequired(waits.hintMisrouted))
	kc, err := kgo.NewClient(slices.Concat(opts, secure, []kgo.Opt{kgo.Dialer(d.dial), hooks}, more)...)
	if err != nil {
		return nil, err
	}
	return &Client{
		library: kc, Props: props, waits: waits,
		name: o.Name, bootstrap: o.Bootstrap, controllers: o.Controllers, avoidSilent: o.AvoidSilent, login: o.Login, seeds: seeds,
	}, nil
}

// OpenAt returns a client of another address, with the same settings and credentials.
func (c *Client) OpenAt(address string) (*Client, error) {
	return Open(Options{Bootstrap: address, Name: c.name, Login: c.login}, c.Props)
}

// ConnectTo is Connect for a tool whose flags include cli.Where.
func ConnectTo(e *cli.Env, p *cli.Parsed) (*Client, error) {
	return Connect(Options{
		Bootstrap: p.Value("bootstrap-server") + p.Value("bootstrap-controller"), Controllers: p.Has("bootstrap-controller"),
		Config: p.Or("command-config", p.Value("config")), Name: e.ClientID(), Env: e,
	})
}

// ConnectWith is Connect for a tool whose flags are a cli.Jopt, with --bootstrap-server or --bootstrap-controller, and
// --command-config (--admin.config in older tools). Settings, as key=value, win over the file's.
func ConnectWith(e *cli.Env, g *cli.Given, settings ...string) (*Client, error) {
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
	return c, cli.Wrap("Failed to create new KafkaAdminClient\n", err)
}

// TimeoutMs is how long a cluster may work on a request.
func (c *Client) TimeoutMs() int32 {
	return int32(c.Props.Duration("request.timeout.ms", 30*time.Second).Milliseconds())
}

// Ask sends a request to where it belongs: the controller, a coordinator, any broker. Of controllers it is the active one
// that is asked. call is the name that a failure is told with, that of Apache Kafka's admin client: "listTopics".
func Ask[R kmsg.Response](ctx context.Context, c *Client, call string, req kmsg.Request) (R, error) {
	var resp kmsg.Response
	var err error
	switch {
	case c.controllers:
		resp, err = c.askController(ctx, call, active, req)
	case c.avoidSilent && anyBrokerServes(req):
		resp, err = c.askResponsive(ctx, req)
	default:
		resp, err = c.Request(ctx, req)
	}
	return typed[R](resp, c.Explain(call, err))
}

// AskNode sends a request to one broker, or controller when controllers were given.
func AskNode[R kmsg.Response](ctx context.Context, c *Client, call string, id int32, req kmsg.Request) (R, error) {
	var resp kmsg.Response
	var err error
	if c.controllers {
		resp, err = c.askController(ctx, call, id, req)
	} else {
		resp, err = c.requestNode(ctx, id, req)
	}
	return typed[R](resp, c.Explain(call, err))
}

func typed[R kmsg.Response](resp kmsg.Response, err error) (R, error) {
	if err != nil {
		var none R
		return none, err
	}
	return resp.(R), nil
}

// UnregisterController removes the registration of a controller.
func (c *Client) UnregisterController(ctx context.Context, id int32) error {
	req := kmsg.NewPtrUnregisterControllerRequest()
	req.ControllerID = id
	resp, err := Ask[*kmsg.UnregisterControllerResponse](ctx, c, "unregisterController", req)
	if err != nil {
		return err
	}
	if resp.ErrorCode == kerr.UnsupportedVersion.Code {
		refusal := Refused(resp.ErrorCode, resp.ErrorMessage)
		return &cli.Failure{Text: refusal.Error(), Cause: refusal, Code: 1,
			Hint: "this needs metadata.version 4.4-IV2, which cannot be lowered again: see docs/operate/upgrading.md"}
	}
	return Refused(resp.ErrorCode, resp.ErrorMessage)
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

// active stands for the id of the active controller.
const active = -1

// askController finds a controller by way of the bootstrap controllers, and asks it.
func (c *Client) askController(ctx context.Context, call string, id int32, req kmsg.Request) (kmsg.Response, error) {
	cluster, err := c.Cluster(ctx, call, false)
	if err != nil {
		return nil, err
	}
	if id == active {
		id = cluster.ControllerID
	}
	i := slices.IndexFunc(cluster.Brokers, func(n kmsg.DescribeClusterResponseBroker) bool { return n.NodeID == id })
	if i < 0 {
		return nil, &cli.Failure{Text: unassigned + call, Hint: fmt.Sprintf("there is no controller %d", id), Code: 1}
	}
	node := cluster.Brokers[i]
	direct, err := Open(Options{Bootstrap: hostPort(node.Host, node.Port), Name: c.name, Env: c.waits.env, Login: c.login}, c.Props)
	if err != nil {
		return nil, err
	}
	defer direct.Close()
	return Library(direct).SeedBrokers()[0].RetriableRequest(ctx, req)
}

// Cluster describes the nodes of the kind that was given as bootstrap: brokers, or controllers with the active one's id.
func (c *Client) Cluster(ctx context.Context, call string, fenced bool) (*kmsg.DescribeClusterResponse, error) {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeFencedBrokers = fenced
	if req.EndpointType = 1; c.controllers {
		req.EndpointType = 2
	}
	resp, err := AskSeed[*kmsg.DescribeClusterResponse](ctx, c, call, req)
	if err != nil {
		return nil, err
	}
	return resp, Refused(resp.ErrorCode, resp.ErrorMessage)
}
