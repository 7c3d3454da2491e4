package records

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/common/base/lazy"
	"weir/internal/common/base/textfile"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/schemas"
	"weir/internal/ops/console/topics"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

const (
	maxProducedBytes = 256 << 10
	maxJSONBytes     = 512 << 10 // of a key or value, before a schema encodes it
	produceTimeout   = 15 * time.Second
)

func loadWritableTopic(r *web.Request) (*topics.Topic, error) {
	t, err := loadTopic(r)
	if err != nil {
		return nil, err
	}
	return t, r.Check(web.OnTopic(kmsg.ACLOperationWrite, t.Name))
}

func mayRead(r *web.Request, t *topics.Topic) bool {
	return r.May(web.OnTopic(kmsg.ACLOperationRead, t.Name))
}

func backURL(r *web.Request, t *topics.Topic) string {
	if !mayRead(r, t) {
		return t.URL()
	}
	return ui.URL("/records", "topic", t.Name)
}

func (a *area) produceForm(r *web.Request) (web.Page, error) {
	t, err := loadWritableTopic(r)
	if err != nil {
		return web.Page{}, err
	}
	var notes g.Node
	if r.Value("offset") != "" {
		notes, err = a.fillFromRecord(r)
		if err != nil {
			return web.Page{}, err
		}
	}
	found := a.readTopicSchemas(r, t.Name, bothParts())
	found.preselect(r)
	field := func(label, name, hint string) ui.Field {
		return ui.Field{Label: label, Name: name, Value: r.Value(name), Hint: hint}
	}
	text, asHex := ui.Option{Label: "Text"}, ui.Option{Value: "hex", Label: "Hex"}
	keyFormats := []ui.Option{text, asHex, {Value: "empty", Label: "Empty, not null"}}
	valueFormats := []ui.Option{text, asHex, {Value: "null", Label: "Null (tombstone)"}}
	var schemaFields g.Node
	// A chosen format stays in the list even without a registry, or the browser would select Text.
	if found.hasRegistry || r.Value("key-format") == schemaFormat || r.Value("value-format") == schemaFormat {
		withSchema := ui.Option{Value: schemaFormat, Label: "JSON with schema"}
		keyFormats, valueFormats = append(keyFormats, withSchema), append(valueFormats, withSchema)
		schemaFields = g.Group{found.renderFields(r, t.Name, keyPart), found.renderFields(r, t.Name, valuePart)}
	}
	return t.SubPage("Produce a record", ui.Card("", ui.Form("post", "/records/produce", ui.Hidden("topic", t.Name),
		found.renderFailure(), notes,
		ui.Input(field("Key", "key", "Leave it blank for a null key."), h.AutoFocus()),
		ui.TextArea(field("Value", "value", ""), 8),
		ui.TextArea(field("Headers", "headers", "One name=value or name: value per line. A name alone has a null value."), 3),
		ui.Fields(
			ui.Select(field("Key format", "key-format", ""), keyFormats...),
			ui.Select(field("Value format", "value-format", ""), valueFormats...),
			ui.Select(field("Header values", "headers-format", ""), text, asHex),
			targetField(r, t), hashField(r)),
		schemaFields, g.If(r.Form.Has(originalField), ui.Hidden(originalField, r.Value(originalField))),
		ui.FormButtons(backURL(r, t))))), nil
}

// parsePayload returns the bytes of a form field, which are nil only for the format "null".
func parsePayload(what, text, format string) ([]byte, error) {
	switch format {
	case "":
		return []byte(strings.ReplaceAll(text, "\r\n", "\n")), nil // browsers send every line break as CR LF
	case "hex":
		data, err := hex.AppendDecode([]byte{}, []byte(strings.Join(strings.Fields(text), "")))
		if err != nil {
			return nil, web.Invalid("The %s must be pairs of hex digits, such as 00 ff.", what)
		}
		return data, nil
	case "empty", "null":
		if text != "" {
			return nil, web.Invalid("The %s must be blank for the format %s.", what, format)
		}
		if format == "null" {
			return nil, nil
		}
		return []byte{}, nil
	}
	return nil, web.Invalid("The %s cannot have the format %.40q.", what, format)
}

// headerName matches what stands before an equals sign, if that is a name. It may have colons, as in ce:type.
var headerName = lazy.Regexp(`^([^:]*|\s*[\pL\pN_.:-]+\s*)$`)

// cutHeader splits at the first equals sign if a name precedes it, and otherwise at a colon.
func cutHeader(line string) (name, value string, hasValue bool) {
	name, value, hasValue = strings.Cut(line, "=")
	switch {
	case strings.Contains(name, ": "):
		return strings.Cut(line, ": ")
	case !hasValue || !headerName().MatchString(name):
		return strings.Cut(line, ":")
	}
	return name, value, true
}

func parseHeaders(text, format string) (headers []kgo.RecordHeader, err error) {
	for line := range strings.Lines(text) {
		if line = strings.TrimRight(line, "\r\n"); line == "" {
			continue
		}
		name, value, hasValue := cutHeader(line)
		name, value = strings.Trim(name, " \t"), strings.Trim(value, " \t")
		header := kgo.RecordHeader{Key: name}
		if hasValue {
			if header.Value, err = parsePayload("value of a header", value, format); err != nil {
				return nil, err
			}
		}
		if headers = append(headers, header); len(headers) > maxShownHeaders {
			return nil, web.Invalid("The console writes at most %d headers.", maxShownHeaders)
		}
	}
	return headers, nil
}

// parsePart returns the bytes of a key or value, or compact JSON if a schema is to encode it.
func parsePart(r *web.Request, p part) ([]byte, error) {
	text, format := r.Value(string(p)), r.Value(p.field("format"))
	if format != schemaFormat {
		return parsePayload(string(p), text, format)
	}
	text = strings.TrimPrefix(text, textfile.BOM)
	if p == keyPart && strings.TrimSpace(text) == "" {
		return nil, nil
	}
	if strings.TrimSpace(text) == "" {
		return nil, web.Invalid("Enter the value as JSON, or choose the value format Null (tombstone).")
	}
	if err := schemas.CheckJSON(text); err != nil {
		hint := "A schema takes one JSON value, in which text needs double quotes."
		return nil, web.Invalid("Cannot encode the %s: %v\n%s", p, err, hint)
	}
	var compact bytes.Buffer
	if err := json.Compact(&compact, []byte(text)); err != nil {
		return nil, err
	}
	if compact.Len() > maxJSONBytes {
		return nil, web.Invalid("The console encodes up to %s of JSON, and the %s has more.", ui.Size(maxJSONBytes), p)
	}
	return compact.Bytes(), nil
}

// parseRecord returns the record as it was entered: not yet encoded, and without a partition.
func parseRecord(r *web.Request, t *topics.Topic) (*kgo.Record, error) {
	key, keyErr := parsePart(r, keyPart)
	value, valueErr := parsePart(r, valuePart)
	headers, headerErr := parseHeaders(r.Value("headers"), r.Value("headers-format"))
	if err := cmp.Or(keyErr, valueErr, headerErr); err != nil {
		return nil, err
	}
	if len(key) == 0 && r.Value("key-format") != "empty" {
		key = nil
	}
	return &kgo.Record{Topic: t.Name, Key: key, Value: value, Headers: headers}, nil
}

func (a *area) planProduce(r *web.Request) (*web.Change, error) {
	t, err := loadWritableTopic(r)
	if err != nil {
		return nil, err
	}
	if t.Internal {
		return nil, web.Invalid("Only brokers write to %s.", t.Name)
	}
	entered, err := parseRecord(r, t)
	if err != nil {
		return nil, err
	}
	used, err := a.loadEncoders(r, entered)
	if err != nil {
		return nil, err
	}
	rec, err := used.encode(entered)
	if err != nil {
		return nil, err
	}
	restored, err := restoreOriginal(r, rec)
	if err != nil {
		return nil, err
	}
	if size := client.Size(rec); size > maxProducedBytes {
		return nil, web.Invalid("The record has %s, and the console writes up to %s.",
			ui.Size(size), ui.Size(maxProducedBytes))
	}
	partitions, err := a.choosePartitions(r, t, rec)
	if err != nil {
		return nil, err
	}
	// The brokers check this too, but their error does not name the cause. So a viewer who cannot read the policy may go on.
	if rec.Key == nil {
		if policy, err := t.Setting(r, "cleanup.policy"); err == nil && strings.Contains(policy, "compact") {
			return nil, web.Invalid("Topic %s is compacted, so every record needs a key.", t.Name)
		}
	}
	preview, err := a.renderPreview(r, rec, partitions, used)
	if err != nil {
		return nil, err
	}
	var copies []*kgo.Record
	var commands []string
	for _, partition := range partitions {
		placed := *rec
		placed.Partition = partition
		command := produceCommand(r, entered, &placed, a.schemaFlags(used))
		if restored {
			command = produceCommand(r, &placed, &placed, nil)
		}
		copies, commands = append(copies, &placed), append(commands, command)
	}
	change := &web.Change{
		Title: "Produce a record to " + t.Name, Action: "Produce", Back: backURL(r, t),
		Preview: preview, Command: strings.Join(commands, "\n"),
		Run: func(r *web.Request) (web.Result, error) { return produceCopies(r, t, copies) },
	}
	if rec.Value == nil && rec.Key != nil {
		change.Confirm = t.Name
		change.Preview = g.Group{change.Preview, ui.Notice(ui.Warn, "A tombstone deletes its key",
			h.P(g.Text("Compaction removes the key's earlier records, and consumers that keep a table drop the key.")))}
	}
	return change, nil
}

// produceCopies writes a record to each of its partitions, and stops at the first that fails.
func produceCopies(r *web.Request, t *topics.Topic, copies []*kgo.Record) (web.Result, error) {
	if _, err := t.Reload(r.Ctx, r.Client); err != nil {
		return web.Result{}, err
	}
	var places []string
	for _, rec := range copies {
		err := produce(r, t, rec)
		if err != nil && len(places) > 0 {
			return web.Result{}, fmt.Errorf("the tombstone was written only to %s: %s",
				strings.Join(places, " and "), web.ErrorText(err))
		}
		if err != nil {
			return web.Result{}, err
		}
		places = append(places, fmt.Sprintf("partition %d at offset %d", rec.Partition, rec.Offset))
	}
	result := web.Result{Text: "The record was written to " + strings.Join(places, " and ") + "."}
	if mayRead(r, t) {
		result.Next, result.NextLabel = recordURL(t.Name, copies[0].Partition, copies[0].Offset), "Show the record"
	}
	return result, nil
}

func produce(r *web.Request, t *topics.Topic, rec *kgo.Record) error {
	ctx, cancel := context.WithTimeout(r.Ctx, produceTimeout)
	defer cancel()
	attempt := &delivery{giveUp: cancel}
	var refusals client.Refusals
	c, err := r.Identity.OpenObserved(refusals.Observe,
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.AllowIdempotentProduceCancellation(),
		kgo.WithHooks(attempt))
	if err != nil {
		return err
	}
	defer c.Close()
	_, err = refusals.Explain(rec, c.ProduceSync(ctx, rec).FirstErr())
	switch {
	case err != nil && ctx.Err() != nil:
		return attempt.explainSilence(rec.Partition)
	case client.IsUnwritten(err):
		err = fmt.Errorf("the record was not written, because the broker refused it: %w", err)
	}
	return web.Needs(err, "WRITE on topic %s", t.Name)
}
