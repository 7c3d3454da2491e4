package rest

import (
	"net/http"
	"strings"

	"weir/internal/addon/registry"
	"weir/internal/addon/registry/proto"
	"weir/internal/addon/registry/schema"
)

// compilesProtobuf reports whether Confluent's Go client is fetching a schema. It compiles the text, and so fails on
// the entries of maps that other serializers spell out. Its older versions send no header of their own, but all name a
// content type for a GET.
func (c *call) compilesProtobuf() bool {
	return c.request.Method == http.MethodGet && c.mayBeGoClient()
}

func (c *call) mayBeGoClient() bool {
	r := c.request
	return strings.HasPrefix(r.UserAgent(), "Go-http-client/") && r.Header.Get("Content-Type") == contentType
}

// sendsGoText reports whether Go's serializer may have printed the text. Readers must be able to recognize its layout,
// because that serializer counts messages in its own way.
func (c *call) sendsGoText(d registry.Definition) bool {
	return d.Type == schema.Protobuf && c.mayBeGoClient() && strings.HasSuffix(d.Text, "}\n")
}

// renderProtobuf returns a version's text in the form that the client can parse.
func (c *call) renderProtobuf(v *registry.Version) string {
	needsMaps := c.compilesProtobuf() && strings.Contains(v.Text, "map_entry")
	if !needsMaps && !c.wantsSerialized() {
		return v.Text
	}
	parsed, err := c.state.Parse(v, c.formats)
	switch {
	case err != nil: // another registry has stored it
		return v.Text
	case c.wantsSerialized():
		return parsed.(*proto.Schema).Serialized()
	}
	return parsed.(*proto.Schema).Compilable()
}
