package records

import (
	"encoding/base64"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/common/base/textfile"
	"weir/internal/ops/admin/decode"
	"weir/internal/ops/admin/reader"
	"weir/internal/ops/console/topics"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

// maxArgumentBytes keeps each argument well below what Linux allows.
const maxArgumentBytes = 4 << 10

// schemaFlags returns the flags with which weir produce uses the same schemas.
func (a *area) schemaFlags(used encoders) []string {
	if len(used) == 0 {
		return nil
	}
	flags := slices.Clone(a.registry.CommandFlags)
	for _, p := range bothParts() {
		if used[p] == nil {
			continue
		}
		choice := used[p].Choice()
		flags = append(flags, web.Flag("--"+p.field("subject"), choice.Subject)...)
		flags = append(flags, "--"+p.field("version"), ui.ID(choice.Version))
		if choice.Message != "" {
			flags = append(flags, "--"+p.field("message"), choice.Message)
		}
	}
	return flags
}

// produceCommand returns a command that writes exactly the record: with flags if they can hold it, else as a line of JSON.
// Flags hold the record as it was entered, and the line holds its encoded bytes.
func produceCommand(r *web.Request, entered, rec *kgo.Record, encoding []string) string {
	fits := func(data []byte) bool { return len(data) <= maxArgumentBytes && isEditable(string(data)) }
	partition := []string{"--partition", ui.ID(rec.Partition)}
	flags, words := slices.Concat(partition, encoding), []string{rec.Topic}
	simple := fits(entered.Key) && fits(entered.Value)
	if rec.Key != nil {
		flags = slices.Concat(flags, web.Flag("--key", string(entered.Key)))
	}
	for _, header := range rec.Headers {
		text := header.Key + "=" + string(header.Value)
		flags = slices.Concat(flags, web.Flag("--header", text))
		simple = simple && header.Key != "" && !strings.Contains(header.Key, "=") && header.Value != nil && fits([]byte(text))
	}
	if rec.Value != nil {
		words = append(words, string(entered.Value))
	} else {
		flags, simple = slices.Concat(flags, []string{"--tombstone"}), simple && rec.Key != nil
	}
	if simple {
		return r.Command("produce", withWords(flags, words...)...)
	}
	return `printf '%s\n' ` + web.Quote(producerLine(rec)) + " | " + r.Command("produce", withWords(append(partition, "--json"), rec.Topic)...)
}

// withWords adds arguments that are not flags, even if they look like flags.
func withWords(flags []string, words ...string) []string {
	if slices.ContainsFunc(words, func(word string) bool { return strings.HasPrefix(strings.TrimSpace(textfile.Plain(word)), "-") }) {
		return slices.Concat(flags, []string{"--"}, words)
	}
	return slices.Concat(words, flags)
}

// producerLine returns the input of weir produce --json.
func producerLine(rec *kgo.Record) string {
	member := func(name string, data []byte) string {
		switch {
		case data == nil:
			return `"` + name + `":null`
		case isEditable(string(data)):
			return `"` + name + `":` + string(decode.AppendString(nil, string(data)))
		}
		return `"` + name + `Base64":"` + base64.StdEncoding.EncodeToString(data) + `"`
	}
	var headers []string
	for _, header := range rec.Headers {
		headers = append(headers, "{"+member("key", []byte(header.Key))+","+member("value", header.Value)+"}")
	}
	return "{" + member("key", rec.Key) + "," + member("value", rec.Value) + `,"headers":[` + strings.Join(headers, ",") + "]}"
}

// consumeCommand returns a command that prints all matches of a search, or "" if weir consume cannot express the search.
func consumeCommand(r *web.Request, t *topics.Topic, partitions []topics.Partition) string {
	from, err := parseStart(r, "", 0)
	if err != nil || r.Value("q") != "" {
		return ""
	}
	flags := append(web.Flag("--filter", r.Value("filter")), "--output", "json")
	if len(partitions) < len(t.Partitions) {
		var ids []string
		for _, p := range partitions {
			ids = append(ids, ui.ID(p.ID))
		}
		flags = append(flags, "--partitions", strings.Join(ids, ","))
	}
	flags = append(flags, startFlags(r, from)...)
	for _, part := range []string{"key", "value"} {
		if format := r.Value(part + "-as"); format != "" {
			flags = append(flags, "--"+part+"-format", format)
		}
	}
	if showsUncommitted(r) {
		flags = append(flags, "--committed=false")
	}
	return r.Command("consume", withWords(flags, t.Name)...)
}

func startFlags(r *web.Request, from reader.Position) []string {
	switch r.Value("start") {
	case "time":
		return []string{"--since", from.Time.UTC().Format("2006-01-02T15:04:05.000Z")}
	case "offset":
		return []string{"--offset", ui.ID(from.Offset)}
	}
	return nil
}
