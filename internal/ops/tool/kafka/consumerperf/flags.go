package consumerperf

import (
	"context"
	"time"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/perf"
)

// shared are the flags of both commands.
func shared() []cli.Option {
	return []cli.Option{
		{Name: "bootstrap-server", Arg: "host:port,…", Help: "(required) brokers to connect to"},
		{Name: "num-records", Arg: "n", Help: "(required) how many records to read"},
		{Name: "messages", Arg: "n", Help: "the old name of --num-records"},
		{Name: "group", Arg: "group", Help: "the group to read as"},
		{Name: "timeout", Arg: "ms", Optional: true, Help: "end when there is no record for so long (10000)"},
		{Name: "fetch-size", Arg: "bytes", Help: "how much of a partition is fetched at once (1048576)"},
		{Name: "socket-buffer-size", Arg: "bytes", Help: "without effect: the system sizes the buffer"},
		{Name: "command-property", Arg: "key=value", Many: true, Help: "a setting of the consumer"},
		{Name: "command-config", Arg: "file", Help: "a file with settings of the consumer"},
		{Name: "consumer.config", Arg: "file", Help: "the old name of --command-config"},
		{Name: "reporting-interval", Arg: "ms", Help: "time between lines of --show-detailed-stats (5000)"},
		{Name: "show-detailed-stats", Help: "print a line for each interval"},
		{Name: "date-format", Arg: "pattern", Help: "how times are printed, as a pattern of Java's SimpleDateFormat (" + perf.DateFormat + ")"},
		{Name: "hide-header", Help: "print no names of columns"},
		{Name: "print-metrics", Help: "print at the end what went over the network"},
	}
}

// options are the flags, read.
type options struct {
	props   client.Properties
	records int64
	timeout time.Duration
	every   time.Duration
	date    perf.Date
}

// read reads the flags that both commands have. A setting stands unless a file or flag has another value.
func read(e *cli.Env, g *cli.Given, setting, value string) (*options, error) {
	if g.Has("messages") == g.Has("num-records") {
		return nil, cli.Failf("Exactly one of the following arguments is required: [messages], [num-records]")
	}
	for _, old := range [][2]string{{"messages", "num-records"}, {"consumer.config", "command-config"}} {
		if g.Has(old[0]) && g.Has(old[1]) {
			return nil, cli.Failf("Options --%s and --%s cannot be specified together.", old[0], old[1])
		}
		if g.Has(old[0]) {
			e.KafkaOnly().Printf("Warning: --%s is deprecated. Use --%s instead.\n", old[0], old[1])
		}
	}
	o := &options{}
	var err error
	number := func(name string, without int64) int64 {
		n, why := g.Long(name, without)
		if err == nil {
			err = why
		}
		return n
	}
	o.records = number("num-records", number("messages", 0))
	o.timeout = time.Duration(number("timeout", 10000)) * time.Millisecond
	o.every = time.Duration(number("reporting-interval", 5000)) * time.Millisecond
	number("fetch-size", 0)
	number("socket-buffer-size", 0)
	if err != nil {
		return nil, err
	}
	if o.every <= 0 {
		return nil, cli.Failf("Reporting interval must be greater than 0.")
	}
	if o.date, err = perf.NewDate(g.Or("date-format", perf.DateFormat)); err != nil {
		return nil, err
	}
	if o.props, err = client.Load(g.Value("command-config")+g.Value("consumer.config"), g.Values("command-property")); err != nil {
		return nil, err
	}
	o.props["max.partition.fetch.bytes"] = g.Or("fetch-size", "1048576")
	if g.Has("socket-buffer-size") {
		o.props["receive.buffer.bytes"] = g.Value("socket-buffer-size")
	}
	o.props["check.crcs"] = "false" // as the real tool: it measures fetching
	if _, ok := o.props[setting]; !ok {
		o.props[setting] = value
	}
	return o, nil
}

// tooFew says that there were not as many records as wanted.
func (o *options) tooFew(e *cli.Env) {
	e.Problemf("WARNING: Exiting before consuming the expected number of records: timeout (%d ms) exceeded. You can use the --timeout option to increase the timeout.\n", o.timeout.Milliseconds())
}

// amount is how much was read.
type amount struct{ records, bytes int64 }

// meter counts what one consumer reads.
type meter struct {
	amount
	start, shown time.Time // shown: when a line was last printed
	before       amount    // what that line and those before have told of
	joined       time.Duration
	live         *cli.Progress
	err          error // what has ended the reading
}

// last is what was read since the last line.
func (m *meter) last() amount { return amount{m.records - m.before.records, m.bytes - m.before.bytes} }

// read polls until there are enough records, none has come for too long, a fetch fails or the tool is to end; it says whether there are
// enough. each, if there is one, prints what came since it was last called.
func (m *meter) read(ctx context.Context, c *client.Consumer, o *options, enough int64, each func(now time.Time)) bool {
	defer m.live.End()
	limit := time.Now().Add(o.timeout)
	for m.records < enough {
		wait, cancel := context.WithDeadline(ctx, limit)
		f := c.PollRecords(wait, c.MaxPoll)
		cancel()
		if m.err = client.FatalFetchError(f); m.err != nil {
			return false
		}
		now := time.Now()
		n := m.records
		for i := f.RecordIter(); !i.Done(); {
			r := i.Next()
			m.records++
			m.bytes += int64(len(r.Key) + len(r.Value))
		}
		if m.records > n {
			limit = now.Add(o.timeout)
		} else if ctx.Err() != nil || !now.Before(limit) {
			return false
		}
		m.live.At(m.records)
		if each != nil && now.Sub(m.shown) >= o.every {
			each(now)
			m.shown, m.before = now, m.amount
		}
	}
	return true
}
