package rest

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"

	"weir/internal/addon/registry"
	"weir/internal/addon/registry/schema"
)

const (
	contentType     = "application/vnd.schemaregistry.v1+json"
	unversionedType = "application/vnd.schemaregistry+json"
	plainJSONType   = "application/json"
)

// The responses that are not encoded as one JSON value.
type (
	rawText     string
	noContent   struct{}
	versionList []*registry.Version // may hold the whole registry, so it is streamed
)

type versionBody struct {
	Subject string `json:"subject"`
	Version int32  `json:"version"`
	ID      int32  `json:"id"`
	GUID    string `json:"guid,omitempty"`
	registry.Definition
	Deleted bool `json:"deleted,omitempty"`
}

// WriteError responds with an error. One that is not a *registry.Error gets the code StoreFailed.
func WriteError(w http.ResponseWriter, err error) {
	body := registry.Error{Code: cmp.Or(codeOf(err), registry.StoreFailed), Message: err.Error()}
	w.Header().Set("Content-Type", contentType)
	w.WriteHeader(body.Code.Status())
	_ = writeJSON(w, body) // fails only if the client has gone
}

func writeJSON(w io.Writer, value any) error {
	encoder := json.NewEncoder(withoutNewline{w})
	encoder.SetEscapeHTML(false)
	return encoder.Encode(value)
}

// withoutNewline drops the newline that a json.Encoder adds, so that a script can compare the whole body.
type withoutNewline struct{ w io.Writer }

func (t withoutNewline) Write(p []byte) (int, error) {
	_, err := t.w.Write(bytes.TrimSuffix(p, []byte("\n")))
	return len(p), err
}

func (c *call) respond(w http.ResponseWriter) {
	mediaType := contentType
	if accepted := c.request.Header.Get("Accept"); accepted == plainJSONType || accepted == unversionedType {
		mediaType = accepted
	}
	w.Header().Set("Content-Type", mediaType)
	// Writing fails only if the client has gone.
	switch response := c.response.(type) {
	case noContent:
		w.WriteHeader(http.StatusNoContent)
	case rawText:
		fmt.Fprint(w, response)
	case versionList:
		fmt.Fprint(w, "[")
		for i, v := range response {
			if i > 0 {
				fmt.Fprint(w, ",")
			}
			if writeJSON(w, c.newVersionBody(v, v.Definition)) != nil {
				return
			}
		}
		fmt.Fprint(w, "]")
	default:
		_ = writeJSON(w, response)
	}
}

// acceptsNewFields reports whether the client says that it skips fields which it does not know.
func (c *call) acceptsNewFields() bool {
	return c.request.Header.Get("Confluent-Accept-Unknown-Properties") != ""
}

func (c *call) newVersionBody(v *registry.Version, d registry.Definition) versionBody {
	body := versionBody{Subject: v.Subject.String(), Version: v.Number, ID: v.ID, Definition: d}
	// Old Java clients fail on the newer fields. Other clients need the GUID, but do not send the header with a GET.
	if c.acceptsNewFields() || !strings.HasPrefix(c.request.UserAgent(), "Java/") {
		body.GUID, body.Deleted = v.GUID, v.Deleted
	}
	return body
}

// resolveText returns a version's text with its references inlined. If that fails, it returns the stored text, which a
// client can still use with the references.
func (c *call) resolveText(v *registry.Version) string {
	parsed, err := c.state.Parse(v, c.formats)
	if resolver, ok := parsed.(schema.Resolver); ok {
		parsed, err = resolver.Resolve()
	}
	if err != nil {
		return v.Text
	}
	return parsed.Text()
}

// render returns the definition of a version in the requested format.
func (c *call) render(v *registry.Version) registry.Definition {
	d := v.Definition
	if d.Format() == schema.Avro && len(d.References) > 0 && c.wantsResolved() {
		d.Text = c.resolveText(v)
	}
	if d.Type == schema.Protobuf {
		d.Text = c.renderProtobuf(v)
	}
	return d
}
