package config

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

// In the texts of this file ~ stands for a backquote.
const referenceIntro = `# Configuration reference

<!-- Generated from internal/common/config/keys.tsv by "go generate ./internal/common/config". -->

Weir knows every key of Apache Kafka 4.4.0, with the same type.
[A few defaults differ](../start/concepts.md#the-defaults).
[How settings apply](how-settings-apply.md) explains how to set them.

- [Keys whose default should stay unwritten](#keys-whose-default-should-stay-unwritten)
- [Weir's own keys](#weirs-own-keys)
- [Broker and controller keys](#broker-and-controller-keys)
- [Topic keys](#topic-keys), [group keys](#group-keys) and [client metrics keys](#client-metrics-keys)
- [Keys that Weir does not act on](#keys-that-weir-does-not-act-on)

The column **Update** says how a key can be changed. A ~read-only~ key needs a restart. ~weir configs~ changes a ~per-broker~ key for one
running broker, and a ~cluster-wide~ key also as the default of all brokers.
The column **Decider** says [whose value counts](how-settings-apply.md#which-value-is-in-force),
and whether those nodes need the same one.

## Keys whose default should stay unwritten

For these keys it matters whether ~server.properties~ has them at all. Writing the default into the file changes what Weir does, so
check a file that came from Apache Kafka for them. [Failures](../operate/failures.md#settings-that-slow-failover) explains early detection.

| Key | Not in the file | In the file, even with the default value |
|---|---|---|
`

const (
	referenceOwnNote = `
A ZooKeeper-era ~zookeeper.properties~ has one more key, ~weir.controller.port~: the controller port of a server without ~server.N~ lines.
Its default is ~clientPort~ + 707. See [the ZooKeeper-era files](zookeeper-listener.md#the-files).
`
	referenceBrokerNote = `
The [authorizer](authorization.md) reads two more keys. ~super.users~ lists the principals that may do everything, separated by semicolons.
~allow.everyone.if.no.acl.found~ (default ~false~) opens resources without ACLs to everyone.
`
	referenceTopicNote = `
Set these with ~weir configs --alter --topic NAME --add-config KEY=VALUE~, at any time. A topic without its own value takes that of the broker key.
`
	referenceGroupNote = `
Set these with ~weir configs --alter --group NAME --add-config KEY=VALUE~; they apply to running groups. A group without its own value takes that of
the broker key. Broker keys such as ~group.share.min.session.timeout.ms~ and ~group.share.max.session.timeout.ms~ bound the values.
`
	referenceMetricsNote = `
These keys describe a subscription to [client telemetry](telemetry.md). Set them with ~weir client-metrics~.
`
	referenceUnusedNote = `
A start warns about each broker key marked "not implemented" that is not at its default. Keys marked "not needed" get no warning.
`
)

// unwrittenDefault is a broker key whose mere presence in the file has an effect.
type unwrittenDefault struct{ key, unset, set string }

func unwrittenDefaults() []unwrittenDefault {
	const (
		grows   = "The topic is created with one replica for each live broker, at most three unless ~weir.min.insync.racks~ needs more, and grows as brokers join."
		exactly = "The topic is created with exactly this factor, so it cannot be created while there are fewer brokers."
		decides = "The active controller's value applies to topics that this broker creates automatically."
		own     = "This broker's value applies to them."
		falls   = "which falls to 1 while a topic has fewer than three replicas."
		keeps   = "The topic keeps this value."
		warns   = "A listener for signed OAuth tokens that expects no value for this claim starts with a warning."
		refuses = "With ~false~, such a listener stops the start."
	)
	return []unwrittenDefault{
		{"broker.session.timeout.ms", "A silent broker is fenced early.", "This controller fences no silent broker early, and this broker is not fenced early for silence."},
		{"broker.heartbeat.interval.ms", "The broker sends about four heartbeats a second.", "It sends them at this interval, and is not fenced early for silence."},
		{"controller.quorum.fetch.timeout.ms", "A silent quorum leader is replaced early.", "This node waits the full time for a silent quorum leader."},
		{"replica.lag.time.max.ms", "A follower that stops fetching leaves the ISR early.", "Only this timeout removes followers, and a leader that is cut off from them keeps its partitions. A cut between sites pauses writes for this long."},
		{"weir.disk.timeout.ms", "~weir.fast.failure.detection.enable=false~ also turns off the detection of hung disks.", "Hung disks are always detected."},
		{
			"num.replica.fetchers",
			"The number of fetchers [follows the cores](resource-limits.md#large-machines) and the link.",
			"There are that many for each leader.",
		},
		{
			"replica.fetch.max.bytes",
			"A follower asks for more of a partition over a [long link](../operate/stretch.md#long-links), " +
				"or if its syncs are slow.",
			"It never asks for more.",
		},
		{"replica.fetch.response.max.bytes", "Fetches grow over a long link, and the number of fetchers follows the cores and the link.",
			"They do not grow, and there are ~num.replica.fetchers~ for each leader."},
		{
			"log.cleaner.threads",
			"The number of cleaners [follows the cores](resource-limits.md#large-machines).",
			"There are that many.",
		},
		{"log.cleaner.dedupe.buffer.size", "Each of those cleaners has a buffer of the default size.", "There is one cleaner, unless ~log.cleaner.threads~ is set."},
		{"log.cleaner.io.buffer.size", "Each of those cleaners has a buffer of the default size.", "The cleaners share this size."},
		{"offsets.topic.replication.factor", grows, exactly},
		{"transaction.state.log.replication.factor", grows, exactly},
		{"share.coordinator.state.topic.replication.factor", grows, exactly},
		{"num.partitions", decides, own},
		{
			"default.replication.factor",
			"A topic gets [three replicas](../start/concepts.md#the-defaults), or one on each broker if there are " +
				"fewer. " + decides + " A mirror gets as many replicas as its source has, unless that has only one.",
			"A topic gets exactly this many. This broker's value applies to its automatic topics and to mirrors.",
		},
		{"min.insync.replicas", "A new cluster stores 2, " + falls, "A new cluster stores this value for all topics."},
		{"transaction.state.log.min.isr", "The topic gets 2, " + falls, keeps},
		{"share.coordinator.state.topic.min.isr", "The topic gets 2, " + falls, keeps},
		{"sasl.oauthbearer.allow.unverified.audience", warns, refuses},
	}
}

func TestReference(t *testing.T) {
	const file = "../../../docs/reference/configuration.md"
	want := referencePage()
	if *rewrite {
		if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(file); err != nil || string(got) != want {
		t.Errorf("docs/reference/configuration.md is out of date; run go generate ./internal/common/config (%v)", err)
	}
	for _, d := range unwrittenDefaults() {
		if k, ok := Lookup(ScopeBroker, d.key); !ok || !k.Honoured {
			t.Errorf("%s is not a key that Weir acts on", d.key)
		}
	}
}

func referencePage() string {
	var page, own, broker, unused strings.Builder
	page.WriteString(referenceIntro)
	for _, d := range unwrittenDefaults() {
		fmt.Fprintf(&page, "| ~%s~ | %s | %s |\n", d.key, d.unset, d.set)
	}
	rows := map[Scope]string{}
	for _, scope := range []Scope{ScopeBroker, ScopeTopic, ScopeGroup, ScopeClientMetrics} {
		for _, k := range Keys(scope) {
			switch why := referenceUnused(k); {
			case k.Internal:
			case why != "":
				fmt.Fprintf(&unused, "%s %s | %s |\n", referenceRow(k), scope, why)
			case scope == ScopeBroker && strings.HasPrefix(k.Name, "weir."):
				fmt.Fprintf(&own, "%s %s | %s | %s |\n", referenceRow(k), k.Update, referenceDecider(k), referenceMeaning(k))
			case scope == ScopeBroker:
				fmt.Fprintf(&broker, "%s %s | %s | %s |\n", referenceRow(k), k.Update, referenceDecider(k), referenceMeaning(k))
			case scope == ScopeClientMetrics:
				rows[scope] += fmt.Sprintf("%s %s |\n", referenceRow(k), referenceMeaning(k))
			default:
				rows[scope] += fmt.Sprintf("%s %s | %s |\n", referenceRow(k), referenceSynonym(k), referenceMeaning(k))
			}
		}
	}
	for _, s := range []struct{ title, note, columns, rows string }{
		{"Weir's own keys", referenceOwnNote, "Update | Decider | Meaning", own.String()},
		{"Broker and controller keys", referenceBrokerNote, "Update | Decider | Meaning", broker.String()},
		{"Topic keys", referenceTopicNote, "Broker key | Meaning", rows[ScopeTopic]},
		{"Group keys", referenceGroupNote, "Broker key | Meaning", rows[ScopeGroup]},
		{"Client metrics keys", referenceMetricsNote, "Meaning", rows[ScopeClientMetrics]},
		{"Keys that Weir does not act on", referenceUnusedNote, "Of | In Weir", unused.String()},
	} {
		rule := strings.Repeat("---|", 4+strings.Count(s.columns, "|"))
		fmt.Fprintf(&page, "\n## %s\n%s\n| Key | Type | Default | %s |\n|%s\n%s", s.title, s.note, s.columns, rule, s.rows)
	}
	return strings.ReplaceAll(page.String(), "~", "`")
}

func referenceRow(k *Key) string {
	value := "none"
	switch {
	case k.Required:
		value = "required"
	case k.Default != nil && *k.Default == "":
		value = "empty"
	case k.Default != nil:
		value = "`" + *k.Default + "`"
	}
	return fmt.Sprintf("| `%s` | %s | %s |", k.Name, strings.ToLower(k.Type.String()), value)
}

func referenceDecider(k *Key) string {
	switch {
	case k.Agreement.Protects():
		return string(k.Decider) + ", must agree"
	case k.Agreement == ShouldAgree:
		return string(k.Decider) + ", should agree"
	}
	return string(k.Decider)
}

func referenceSynonym(k *Key) string {
	if len(k.Synonyms) == 0 {
		return "none"
	}
	return "`" + k.Synonyms[0] + "`"
}

// referenceMeaning is the key's description, followed by what is special about it in Weir.
func referenceMeaning(k *Key) string {
	text := strings.ReplaceAll(k.Doc, "*", `\*`)
	if k.Scope != ScopeBroker {
		return text
	}
	if slices.ContainsFunc(unwrittenDefaults(), func(d unwrittenDefault) bool { return d.key == k.Name }) {
		text += " [Writing the default changes the behaviour](#keys-whose-default-should-stay-unwritten)."
	}
	if k.Name == "initial.broker.registration.timeout.ms" {
		text += " Weir then keeps trying; Apache Kafka exits."
	}
	if refusal := referenceRefusal(k); refusal != "" {
		text += " In Weir, " + refusal + "."
	}
	if k.atStartOnly {
		text += " Weir reads it only at start."
	}
	return text
}

func referenceRefusal(k *Key) string {
	switch {
	case withoutPlugin(k.Name) != "":
		return "a class of your own stops the start"
	case tlsPluginRefusal(k.Name, "com.example.Class") != "" || k.Name == "security.providers":
		return "a class of your own stops the start if a listener would use it"
	}
	return ""
}

// referenceUnused says what happens to a key that Weir does not act on. It returns "" for the other keys.
func referenceUnused(k *Key) string {
	switch {
	case k.Honoured:
		return ""
	case referenceRefusal(k) != "":
		return referenceRefusal(k)
	case k.ByDesign != "" && whatIsLost(k.Name) == "":
		return "not needed: " + k.ByDesign
	}
	return "not implemented"
}
