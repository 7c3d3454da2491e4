package records

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	g "maragu.dev/gomponents"

	"weir/internal/ops/console/topics"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

// Encoding a value's JSON can change its spacing or the order of its fields, which would break a signature or a
// comparison of bytes. The form then keeps the original bytes in this field, after a hash of the encoded ones.
const originalField = "value-original"

func keepOriginal(r *web.Request, original, encoded []byte) {
	if !bytes.Equal(original, encoded) {
		sum := sha256.Sum256(encoded)
		r.Form.Set(originalField, base64.RawURLEncoding.EncodeToString(append(sum[:], original...)))
	}
}

// restoreOriginal puts the original bytes into an encoded record, unless the value or its schema has been edited.
func restoreOriginal(r *web.Request, rec *kgo.Record) (restored bool, err error) {
	kept, err := base64.RawURLEncoding.DecodeString(r.Value(originalField))
	if err != nil {
		return false, web.Invalid("The form is damaged. Open the record, and choose Produce again.")
	}
	sum := sha256.Sum256(rec.Value)
	original, isUnedited := bytes.CutPrefix(kept, sum[:])
	if !isUnedited || r.Value(valuePart.field("format")) != schemaFormat {
		return false, nil
	}
	rec.Value = original
	return true, nil
}

// originalMark separates a copied record's partition from the hash of its key. Another key belongs elsewhere.
const originalMark = ":"

func hashKey(key []byte) string {
	if key == nil {
		return ""
	}
	sum := sha256.Sum256(key)
	return base64.RawURLEncoding.EncodeToString(sum[:])
}

// targetField chooses the partition to write to.
func targetField(r *web.Request, t *topics.Topic) g.Node {
	field := ui.Field{Label: "Partition", Name: "partition", Value: r.Value("partition")}
	original, _, isOriginal := strings.Cut(field.Value, originalMark)
	if !isOriginal {
		return partitionField(r, t, "By key")
	}
	options := []ui.Option{{Value: field.Value, Label: original + ", or by key if that is edited"}, {Label: "By key"}}
	for _, p := range t.Partitions {
		if id := ui.ID(p.ID); len(t.Partitions) <= maxPagedPartitions || id == original {
			options = append(options, ui.Option{Value: id, Label: id})
		}
	}
	return ui.Select(field, options...)
}
