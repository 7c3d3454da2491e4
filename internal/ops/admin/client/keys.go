package client

import (
	_ "embed"
	"maps"
	"slices"
	"strings"

	"weir/internal/common/base/lazy"
	"weir/internal/common/config"
	"weir/internal/ops/cli"
)

// keyList names the settings of Apache Kafka's admin client, producer and consumer, one a line.
//
//go:embed keys.txt
var keyList string

// clientKeys adds librdkafka's name for the choice of a hash, which Java's clients lack.
func clientKeys() []string { return append(strings.Fields(keyList), "partitioner") }

// Keys returns the settings of clients, and the usual ones of a schema registry.
func Keys() []string { return append(clientKeys(), "schema.registry.url", "basic.auth.user.info") }

// isRegistryKey reports whether a key is for a schema registry, whose settings share a file with those of the client.
func isRegistryKey(key string) bool {
	return strings.HasPrefix(key, "schema.registry.") || strings.HasPrefix(key, "basic.auth.") ||
		strings.HasPrefix(key, "bearer.auth.") || key == "http.connect.timeout.ms" || key == "http.read.timeout.ms"
}

// IsKnownKey reports whether a key has a meaning in a client's settings.
func IsKnownKey(key string) bool {
	return isRegistryKey(key) || strings.HasPrefix(key, "config.providers") || slices.Contains(clientKeys(), key)
}

// HintUnknown names the settings that no client knows.
func (p Properties) HintUnknown(e Command) {
	own := maps.Clone(p)
	maps.DeleteFunc(own, func(key, _ string) bool { return isRegistryKey(key) })
	own.hintUnknown(e, Keys())
}

// successorOf returns today's name for a setting of Apache Kafka's Scala clients, which old tutorials use, or "".
func successorOf(key string) string {
	return map[string]string{
		"auto.commit.enable":          "enable.auto.commit",
		"compression.codec":           "compression.type",
		"fetch.message.max.bytes":     "max.partition.fetch.bytes",
		"fetch.wait.max.ms":           "fetch.max.wait.ms",
		"message.send.max.retries":    "retries",
		"metadata.broker.list":        "bootstrap.servers",
		"queue.buffering.max.ms":      "linger.ms",
		"request.required.acks":       "acks",
		"socket.receive.buffer.bytes": "receive.buffer.bytes",
		"zookeeper.connect":           "bootstrap.servers",
	}[key]
}

// keyForm tells a key from a line of a password or a private key that lost its continuation backslash.
var keyForm = lazy.Regexp(`^[a-z][a-z0-9_.-]*$`)

// hintUnknown names the keys that are not among the known ones, and values with characters that only look like ASCII.
func (p Properties) hintUnknown(e Command, known []string) {
	hidden := 0
	for _, key := range slices.Sorted(maps.Keys(p)) {
		if key == "config.providers" || strings.HasPrefix(key, "config.providers.") {
			continue
		}
		if slices.Contains(known, key) {
			isPEM := strings.Contains(p[key], "-----BEGIN ") // its line breaks are no mistake
			if found := config.Pasted(p[key]); found != "" && !isPEM && !cli.HasSecret(key+"=") {
				e.Hint("the value of %s has %s; it is taken literally", key, found)
			}
			continue
		}
		switch suggestion := cli.Suggest(key, known); {
		case slices.Contains(known, successorOf(key)):
			e.Hint("unknown setting %s is ignored; use %s instead", key, successorOf(key))
		case suggestion != "", keyForm().MatchString(key) && p[key] != "":
			e.Hint("unknown setting %s is ignored%s", key, suggestion)
		default:
			hidden++
		}
	}
	if hidden > 0 {
		e.Hint("lines that are no known setting are ignored: %d (not shown, since they may be parts of a secret); "+
			"a value that continues on the next line needs a backslash", hidden)
	}
}

// HintUnused names what a reader or formatter ignores: unknown keys, and switches whose value counts as false without saying so.
func (p Properties) HintUnused(e Command, switches []string, others ...string) {
	p.hintUnknown(e, slices.Concat(switches, others))
	for _, key := range switches {
		if value := strings.ToLower(strings.TrimSpace(p.Or(key, "false"))); value != "true" && value != "false" {
			e.Hint("%s=%s counts as false; only true turns it on", key, p[key])
		}
	}
}
