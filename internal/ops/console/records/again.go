package records

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/common/base/escape"
	"weir/internal/ops/admin/decode"
	"weir/internal/ops/admin/reader"
	"weir/internal/ops/admin/schemas"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

// fillFromRecord fills the produce form with the record that the address names, and returns notes on its formats.
func (a *area) fillFromRecord(r *web.Request) (g.Node, error) {
	at, err := parseAddress(r)
	if err != nil {
		return nil, err
	}
	var rec *kgo.Record
	err = a.readRecord(r, at, func(found *reader.Record) {
		if !found.Kind.IsControl() && found.Headers.Len() <= maxShownHeaders && recordBytes(found) <= maxProducedBytes {
			rec = found.Clone()
		}
	})
	if err != nil {
		return nil, err
	}
	if rec == nil {
		return nil, web.Invalid("The console writes data records of up to %s and %d headers.",
			ui.Size(maxProducedBytes), maxShownHeaders)
	}
	fields, err := formFields(rec)
	if err != nil {
		return nil, err
	}
	maps.Copy(r.Form, fields)
	r.Form.Set("partition", ui.ID(at.partition.ID)+originalMark+hashKey(rec.Key))
	if r.Value("raw") != "" {
		return nil, nil
	}
	return a.fillDecoded(r, rec)
}

// fillDecoded replaces the bytes in the form with JSON, for each part that loses nothing by it.
func (a *area) fillDecoded(r *web.Request, rec *kgo.Record) (g.Node, error) {
	values, err := a.decodeParts(r, rec)
	if err != nil {
		return nil, err
	}
	r, cancel := r.WithTimeout(encodeTimeout)
	defer cancel()
	var notes g.Group
	var rawLink g.Node
	for _, p := range bothParts() {
		v := values[p]
		isPlain := v.Schema == "" && v.Err == nil // a number can look like a schema id
		if isPlain || !p.hasSchemaID(rec) {
			continue
		}
		text, choice, err := a.editableJSON(r, rec, p, v)
		if err != nil {
			title := fmt.Sprintf("The %s is shown as raw bytes", p)
			notes = append(notes, ui.Notice(ui.Info, title, h.P(ui.Textf("Cause: %.1000s", err))))
			continue
		}
		r.Form.Set(string(p), text)
		r.Form.Set(p.field("format"), schemaFormat)
		r.Form.Set(p.field("subject"), choice.Subject)
		r.Form.Set(p.field("version"), ui.ID(choice.Version))
		r.Form.Set(p.field("message"), choice.Message)
		rawLink = ui.Row(ui.ButtonLink(ui.Small, "Edit the bytes instead", r.LinkWith("raw", "1")))
	}
	return append(notes, rawLink), nil
}

// editableJSON returns a part's JSON and schema, after it has verified that they give the part back.
// If they give a value back only with other bytes, it adds the original ones to the form.
func (a *area) editableJSON(r *web.Request, rec *kgo.Record, p part, v decode.Value) (string, schemas.Choice, error) {
	var none schemas.Choice
	switch {
	case v.Err != nil:
		return "", none, v.Err
	case v.Warning != nil:
		return "", none, errors.New("it may be one of several messages of its schema")
	case p.hasIDHeader(rec):
		return "", none, errors.New("its schema id is in a header, and encoding would move the id before the payload")
	}
	text := string(escape.JSON(v.Text))
	if p == valuePart {
		text = schemas.Indent(text)
	}
	if len(text) > maxJSONBytes {
		return "", none, fmt.Errorf("its JSON has more than %s", ui.Size(maxJSONBytes))
	}
	registry, err := a.registry.Open(r)
	if err != nil {
		return "", none, err
	}
	encoder, err := schemas.FindEncoder(r.Ctx, registry, v.Raw, p.subject(rec.Topic))
	if err != nil {
		return "", none, err
	}
	again, err := encoder.Encode([]byte(text))
	if err != nil {
		return "", none, err
	}
	// Compaction and partitioning compare the bytes of keys, not their meaning.
	isOtherKey := p == keyPart && !bytes.Equal(again, v.Raw)
	if isOtherKey || !encoder.Equal(again, v.Raw) {
		return "", none, errors.New("encoding its JSON would change it")
	}
	if p == valuePart {
		keepOriginal(r, v.Raw, again)
	}
	return text, encoder.Choice(), nil
}

// formFields returns the fields from which parseRecord makes the same bytes.
func formFields(rec *kgo.Record) (url.Values, error) {
	fields := url.Values{}
	for name, data := range map[string][]byte{"key": rec.Key, "value": rec.Value} {
		switch text := string(data); {
		case name == "key" && data != nil && len(data) == 0:
			fields.Set("key-format", "empty")
		case name == "value" && data == nil:
			fields.Set("value-format", "null")
		case isEditable(text) && (name == "value" || !strings.Contains(text, "\n")):
			fields.Set(name, text)
		default:
			fields.Set(name, hex.EncodeToString(data))
			fields.Set(name+"-format", "hex")
		}
	}
	for _, format := range []string{"", "hex"} {
		text := formatHeaders(rec.Headers, format)
		if parsed, err := parseHeaders(text, format); err == nil && isEditable(text) && slices.EqualFunc(parsed, rec.Headers, isSameHeader) {
			fields.Set("headers", text)
			fields.Set("headers-format", format)
			return fields, nil
		}
	}
	return nil, web.Invalid("A header of this record has a name that the form cannot hold. Copy the record with weir consume and weir produce.")
}

// isEditable reports whether a text field shows the text and returns it unchanged.
func isEditable(text string) bool {
	text = strings.NewReplacer("\n", " ", "\t", " ").Replace(text)
	return escape.Text(text) == text
}

func isSameHeader(a, b kgo.RecordHeader) bool {
	return a.Key == b.Key && bytes.Equal(a.Value, b.Value) && (a.Value == nil) == (b.Value == nil)
}

func formatHeaders(headers []kgo.RecordHeader, format string) string {
	var lines []string
	for _, header := range headers {
		switch {
		case header.Value == nil:
			lines = append(lines, header.Key)
		case format == "hex":
			lines = append(lines, header.Key+"="+hex.EncodeToString(header.Value))
		default:
			lines = append(lines, header.Key+"="+string(header.Value))
		}
	}
	return strings.Join(lines, "\n")
}
