package config

import (
	"errors"
	"fmt"
	"net/textproto"
	"net/url"
	"strconv"
	"strings"
)

const (
	keyOTLPTrust   = "weir.telemetry.otlp.ssl.truststore.location"
	keyOTLPKeys    = "weir.telemetry.otlp.ssl.keystore.location"
	keyOTLP        = "weir.telemetry.otlp.endpoint"
	keyOTLPHeaders = "weir.telemetry.otlp.headers"
)

// Collector is the address to which clients' metrics are forwarded.
type Collector struct {
	Endpoint *url.URL            // nil: nowhere
	Headers  map[string][]string // secret
}

// Collector parses and checks the keys that name the collector. The error is an *Error.
func (s *Static) Collector() (Collector, error) {
	var o Collector
	if s.String(keyOTLP) == "" {
		return o, nil
	}
	u, err := url.Parse(s.String(keyOTLP))
	switch {
	case err != nil && strings.Contains(s.String(keyOTLP), "@"), err == nil && u.User != nil:
		// The value is not shown, because it may hold a password.
		return o, &Error{Reason: keyOTLP + " must not hold credentials, because clients can read it; put them in " + keyOTLPHeaders}
	case err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https":
		return o, s.errorAt(keyOTLP, "not an http or https URL; example: "+keyOTLP+"=http://127.0.0.1:4318")
	case u.Port() != "" && !isPort(u.Port()):
		return o, s.errorAt(keyOTLP, "the port must be between 1 and 65535")
	case u.Path == "":
		u.Path = "/v1/metrics"
	}
	if o.Headers, err = parseHeaders(s.String(keyOTLPHeaders)); err != nil {
		return o, s.errorAt(keyOTLPHeaders, err.Error())
	}
	for _, key := range []string{keyOTLPTrust, keyOTLPKeys} {
		if s.String(key) != "" && u.Scheme != "https" {
			return o, s.errorAt(key, keyOTLP+" is not an https URL, so metrics would be sent without TLS")
		}
	}
	o.Endpoint = u
	return o, nil
}

// parseHeaders reads the format of OTEL_EXPORTER_OTLP_HEADERS. Its errors show nothing of the text.
func parseHeaders(text string) (map[string][]string, error) {
	const tokenSigns = "!#$%&'*+-.^_`|~"
	notToken := func(r rune) bool {
		return (r < '0' || r > '9') && (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && !strings.ContainsRune(tokenSigns, r)
	}
	headers := map[string][]string{}
	for i, entry := range splitList(text) {
		name, encoded, found := strings.Cut(entry, "=")
		name = textproto.CanonicalMIMEHeaderKey(strings.TrimSpace(name))
		value, err := url.PathUnescape(strings.TrimSpace(encoded))
		switch {
		case !found || name == "" || strings.ContainsFunc(name, notToken):
			err = errors.New("is not of the form name=value")
		case err != nil:
			err = errors.New("has a bad percent escape; write %25 for a percent sign")
		case strings.ContainsFunc(value, func(r rune) bool { return r < ' ' || r == 0x7f }):
			err = errors.New("has a control character")
		}
		if err != nil {
			return nil, fmt.Errorf("entry %d %w", i+1, err)
		}
		headers[name] = append(headers[name], value)
	}
	return headers, nil
}

func isPort(text string) bool {
	port, err := strconv.ParseUint(text, 10, 16)
	return err == nil && port > 0
}
