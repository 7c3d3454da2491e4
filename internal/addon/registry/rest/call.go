package rest

import (
	"cmp"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"weir/internal/addon/registry"
	"weir/internal/addon/registry/schema"
)

// MaxBodyBytes limits a request. It leaves room for escaping the largest schema.
const MaxBodyBytes = 4 * schema.MaxBytes

// call is one request.
type call struct {
	request *http.Request
	access  registry.Access
	formats *formats
	store   Store

	// Set by parse.
	route         *route
	named         registry.Subject // as the path has it; only a context if it has no subject
	followAlias   bool
	version, id   int32
	guid          string
	query         url.Values
	offset, limit int // a negative limit is none
	body          []byte

	current     bool             // the state has every acknowledged write
	unprotected registry.Subject // it has passed checkProtection

	// Set by run.
	state    *registry.State
	subject  registry.Subject // named, or what it is an alias of
	records  []registry.Record
	response any
}

// parse finds the route, authorizes it unless that depends on the state, and reads the request.
func (c *call) parse(w http.ResponseWriter, routes []route) error {
	context, segments, err := splitPath(c.request.URL)
	if err != nil {
		return err
	}
	if c.route, err = findRoute(routes, c.request.Method, segments); err != nil {
		return err
	}
	c.named.Context = context
	for i, name := range c.route.path {
		if err := c.parseSegment(name, segments[i]); err != nil {
			return err
		}
	}
	if c.route.needs != filtered && !c.route.perVersion {
		if err := c.access.Check(c.route.needs, c.named); err != nil {
			return err
		}
	}
	if err := c.parseQuery(); err != nil {
		return err
	}
	if c.route.method == http.MethodPost || c.route.method == http.MethodPut {
		return c.readBody(w)
	}
	return nil
}

func (c *call) parseSegment(name, text string) error {
	switch name {
	case "{subject}":
		c.named, c.followAlias = registry.ParseSubjectIn(c.named.Context, text), true
		if c.named.Name == "" {
			return registry.Errorf(registry.InvalidSubject, "The subject %.200q has no name", text)
		}
	case "{scope}":
		c.named = registry.ParseSubjectIn(c.named.Context, text)
	case "{context}":
		c.named.Context = registry.ParseContext(text)
	case "{guid}":
		c.guid = strings.ToLower(text)
	case "{id}":
		id, err := strconv.ParseInt(text, 10, 32)
		if err != nil {
			return registry.Errorf(registry.RouteNotFound, "HTTP 404 Not Found")
		}
		c.id = int32(id)
	case "{version}":
		if strings.EqualFold(text, "latest") || text == "-1" {
			c.version = registry.Latest
			return nil
		}
		version, err := strconv.ParseInt(text, 10, 32)
		if err != nil || version < 1 {
			return registry.Errorf(registry.InvalidVersion, `Invalid version %.50q; use "latest" or a number from 1 to 2147483647`, text)
		}
		c.version = int32(version)
	}
	return nil
}

func (c *call) parseQuery() (err error) {
	c.limit = -1
	if c.request.URL.RawQuery == "" {
		return nil
	}
	if c.query, err = url.ParseQuery(c.request.URL.RawQuery); err != nil {
		return registry.Errorf(registry.BadRequest, "Invalid query: %v", err)
	}
	if text := c.query.Get("offset"); text != "" {
		c.offset, err = strconv.Atoi(text)
	}
	if text := c.query.Get("limit"); text != "" && err == nil {
		c.limit, err = strconv.Atoi(text)
	}
	if err != nil || c.offset < 0 {
		return registry.Errorf(registry.BadRequest, "The offset and the limit must be numbers, and the offset must not be negative")
	}
	return nil
}

func (c *call) readBody(w http.ResponseWriter) (err error) {
	mediaType, _, _ := strings.Cut(c.request.Header.Get("Content-Type"), ";")
	switch strings.ToLower(strings.TrimSpace(mediaType)) {
	case "", contentType, unversionedType, plainJSONType, "application/octet-stream":
	default:
		return registry.Errorf(registry.UnsupportedMediaType, "Unsupported Content-Type %.100q; use %s", mediaType, plainJSONType)
	}
	c.body, err = io.ReadAll(http.MaxBytesReader(w, c.request.Body, MaxBodyBytes))
	if tooLarge, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return registry.Errorf(registry.RequestTooLarge, "The request has more than %d bytes", tooLarge.Limit)
	}
	if err != nil {
		return registry.Errorf(registry.BadRequest, "Cannot read the request: %v", err)
	}
	return nil
}

// run computes the response and the records for a state, unless it already has.
func (c *call) run(s *registry.State) error {
	if s == c.state && c.response != nil {
		return nil
	}
	c.state, c.subject, c.records, c.response = s, c.named, nil, nil
	if c.followAlias {
		c.subject = s.ResolveAlias(c.named)
	}
	if err := c.authorize(); err != nil {
		return err
	}
	if c.route.method == http.MethodPost || c.wantsSerialized() || c.wantsResolved() || c.compilesProtobuf() {
		select {
		case c.formats.parsing <- struct{}{}:
			defer func() { <-c.formats.parsing }()
		case <-c.request.Context().Done():
			return registry.Errorf(registry.Timeout, "The request ended while other schemas were being parsed")
		}
	}
	response, err := c.route.handle(c)
	if err == nil && c.route.method != http.MethodPost { // register makes this check itself
		err = c.checkOwners(c.records)
	}
	if err == nil {
		c.response = response
		return nil
	}
	c.records = nil
	if c.route.perVersion {
		// The error could describe a version that the caller may not read.
		return cmp.Or(c.access.Check(c.route.needs, c.subject), err)
	}
	return err
}

// authorize makes the checks that depend on the state.
func (c *call) authorize() error {
	isAlias := c.subject != c.named
	if !isAlias && !c.route.perVersion {
		return nil // parse has made the only check
	}
	if isAlias {
		if err := c.access.Check(c.route.needs, c.named); err != nil {
			return err
		}
	}
	if c.route.perVersion && c.state.MayReadSome(c.access, c.subject) {
		return nil
	}
	return c.access.Check(c.route.needs, c.subject)
}

// decode accepts unknown fields, because newer clients send some.
func (c *call) decode(into any) error {
	if err := registry.Unmarshal(c.body, into); err != nil {
		return registry.Errorf(registry.BadRequest, "Invalid request body: %v", err)
	}
	return nil
}

func (c *call) flag(name string) bool { return strings.EqualFold(c.query.Get(name), "true") }

func (c *call) wantsSerialized() bool { return strings.EqualFold(c.query.Get("format"), "serialized") }

func (c *call) wantsResolved() bool { return strings.EqualFold(c.query.Get("format"), "resolved") }

// deletedOnly also accepts the spelling of the Python client.
func (c *call) deletedOnly() bool { return c.flag("deletedOnly") || c.flag("deleted_only") }

// lists reports whether a list includes something that is, or is not, soft-deleted.
func (c *call) lists(deleted bool) bool {
	if c.deletedOnly() {
		return deleted
	}
	return !deleted || c.flag("deleted")
}

// paginate applies the offset and the limit. Its result is never nil, which JSON would print as null.
func paginate[T any](c *call, items []T) []T {
	if c.offset >= len(items) {
		return []T{}
	}
	if items = items[c.offset:]; c.limit >= 0 && c.limit < len(items) {
		return items[:c.limit]
	}
	return items
}
