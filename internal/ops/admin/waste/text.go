package waste

import (
	"fmt"
	"strconv"

	"weir/internal/node/measure/traffic"
	"weir/internal/ops/admin/load"
	"weir/internal/ops/cli"
)

// DescribeClient names a client in a sentence.
func DescribeClient(c traffic.Client) string {
	if c.User == Anonymous {
		return load.DescribeID(c)
	}
	return fmt.Sprintf("%s of user %s", load.DescribeID(c), load.DescribeUser(c))
}

// Describe returns what the client does, as a clause without its subject.
func (l *Loop) Describe() string {
	return [kinds]string{
		Reconnects: "reconnects for each request", Metadata: "asks for metadata in a loop",
		Commits: "commits offsets in a loop", EmptyFetches: "fetches in a loop without waiting for records",
	}[l.Kind]
}

// DescribeRepair returns the likely mistake in the application, and what to do about it.
func (l *Loop) DescribeRepair() string {
	if l.Kind == Commits && l.Reads {
		return "it probably commits after each record; commit once for each poll, or every few seconds"
	}
	return [kinds]string{
		Reconnects: "it probably creates a client for each record or request; create one, and keep it",
		Metadata: "it probably lists topics or partitions for each record, or retries without a backoff; " +
			"keep the result, and check metadata.max.age.ms and retry.backoff.ms",
		Commits: "it probably commits after every poll, even an empty one; commit only after it has processed records",
		EmptyFetches: "it probably has fetch.max.wait.ms (librdkafka: fetch.wait.max.ms) or fetch.min.bytes at 0; " +
			"restore their defaults, which delay no record",
	}[l.Kind]
}

// DescribeEvidence returns the measurements as a clause.
func (l *Loop) DescribeEvidence() string {
	text := fmt.Sprintf("it does that %.0f times a second", l.PerSecond)
	if len(l.Addresses) > 0 {
		text += " from " + cli.Some(l.Addresses)
	}
	if l.Kind == Reconnects {
		return text + ", and each connection costs a broker a handshake and any login"
	}
	return text + fmt.Sprintf(", which takes %.0f%% of one thread's time on the brokers", 100*l.Busy)
}

// UnreadQuotas is what to add to a loop that was found without knowing the quotas.
const UnreadQuotas = "the quotas could not be read, so one may limit it already, or override a new one"

// DescribeMissingFix says why a loop has no Fix, and what to do instead.
func (l *Loop) DescribeMissingFix() string {
	if l.Kind == Reconnects {
		return "only a quota on its address would slow it, and that could lock out nodes or Weir's commands"
	}
	return "no quota would slow it alone; give it a client.id of its own that does not change"
}

// DescribeCost says whom the quota slows.
func (f *Fix) DescribeCost() string {
	slowed := "all requests"
	if f.Key == WriteKey {
		slowed = "all writes"
	}
	scope := slowed + " with this user and client id"
	switch {
	case f.IP != "":
		scope = "all new connections from " + f.IP
	case f.ClientID == "":
		scope = slowed + " of this user that have no more specific quota"
	}
	if len(f.OtherTopics) > 0 {
		scope += ", including those to " + cli.Some(f.OtherTopics)
	}
	if len(f.Others) == 0 {
		return "it slows " + scope + "; no other client shares it now"
	}
	var others []string
	for _, s := range f.Others {
		name := DescribeClient(s.Client)
		if s.Address != "" {
			name += " at " + s.Address
		}
		others = append(others, name)
	}
	return "it slows " + scope + ", and so also " + cli.Some(others)
}

// FormatValue returns the limit as commands and forms take it.
func (f *Fix) FormatValue() string { return strconv.FormatFloat(f.Value, 'f', -1, 64) }

// FormatArguments returns the arguments of weir quota set, quoted for a shell.
func (f *Fix) FormatArguments() string {
	var text string
	for _, part := range [][2]string{{"user", f.User}, {"client-id", f.ClientID}, {"ip", f.IP}} {
		if part[1] != "" {
			text += fmt.Sprintf("--%s=%s ", part[0], cli.Quote(part[1]))
		}
	}
	return text + f.Key + "=" + f.FormatValue()
}
