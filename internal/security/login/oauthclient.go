package login

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	kgosasl "github.com/twmb/franz-go/pkg/sasl"

	"weir/internal/security/sasl/oauth"
)

const (
	endpointKey     = "sasl.oauthbearer.token.endpoint.url" //nolint:gosec // a key name
	clientIDKey     = "sasl.oauthbearer.client.credentials.client.id"
	clientSecretKey = "sasl.oauthbearer.client.credentials.client.secret" //nolint:gosec // a key name
	assertionPrefix = "sasl.oauthbearer.assertion."
	allowedFiles    = "org.apache.kafka.sasl.oauthbearer.allowed.files"
)

func oauthClient(s *setup) (kgosasl.Mechanism, error) {
	var options map[string]string
	var err error
	if len(s.entry.modules) > 0 { // a tool needs no JAAS configuration when its settings say everything
		if options, err = s.entry.only(oauthModule); err != nil {
			return nil, err
		}
	}
	extensions := withPrefix(options, "extension_")
	var source oauth.Source
	if s.logsInUnsecured(options) {
		maps.Copy(extensions, withPrefix(options, "unsecuredLoginExtension_"))
		if source, err = s.unsecuredSource(options); err != nil {
			return nil, fmt.Errorf("%s: %w", s.entry.source, err)
		}
	} else if source, err = s.endpointSource(options); err != nil {
		return nil, err
	}
	m, err := oauth.NewClient(source, extensions)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.entry.source, err)
	}
	return m, nil
}

func (s *setup) logsInUnsecured(options map[string]string) bool {
	handler, hasClaims := s.class(loginHandlerKey), len(withPrefix(options, "unsecuredLogin")) > 0
	if s.tool { // an endpoint wins, whatever class is named
		return valueOr(s.settings, endpointKey, "") == "" && (hasClaims || handler == unsecuredLogin)
	}
	return handler == unsecuredLogin || handler == "" && hasClaims
}

func (s *setup) unsecuredSource(options map[string]string) (oauth.Source, error) {
	v := values{from: options}
	claims := map[string]any{}
	for name, text := range withPrefix(options, "unsecuredLoginStringClaim_") {
		claims[name] = text
	}
	for name, text := range withPrefix(options, "unsecuredLoginNumberClaim_") {
		number, err := strconv.ParseFloat(text, 64)
		if err != nil {
			v.fail("unsecuredLoginNumberClaim_"+name, "a number")
		}
		claims[name] = number
	}
	for name, text := range withPrefix(options, "unsecuredLoginListClaim_") {
		_, n := utf8.DecodeRuneInString(text) // the first character is the delimiter
		claims[name] = strings.Split(text[n:], text[:n])
	}
	if claims["iat"] != nil || claims["exp"] != nil {
		return nil, errors.New("the claims iat and exp cannot be set; use unsecuredLoginLifetimeSeconds")
	}
	if subject := "unsecuredLoginStringClaim_" + v.text("unsecuredLoginPrincipalClaimName", "sub"); options[subject] == "" {
		v.fail(subject, "set to the user name")
	}
	lifetime := v.duration("unsecuredLoginLifetimeSeconds", 3600, time.Second)
	return oauth.UnsecuredSource(claims, lifetime, s.Clock), v.err
}

func (s *setup) endpointSource(options map[string]string) (oauth.Source, error) {
	v := values{from: s.settings}
	if v.text(endpointKey, "") == "" {
		return nil, fmt.Errorf("OAUTHBEARER needs %s (a token endpoint, or file:///path of a token), or unsecuredLoginStringClaim_sub in %s",
			endpointKey, s.entry.source)
	}
	tlsSettings := options
	if s.tool && len(withPrefix(options, "ssl.")) == 0 {
		tlsSettings = s.settings
	}
	endpoint, err := s.endpoint(endpointKey, "sasl.login.retry", tlsSettings)
	if err != nil {
		return nil, err
	}
	retriever := s.class(retrieverKey)
	if retriever != "" && retriever != defaultRetriever && (retriever == fileRetriever) != endpoint.IsFile() {
		return nil, fmt.Errorf("%s=%s cannot use a %s URL in %s", retrieverKey, kafkaSecurity+retriever, endpoint.URL.Scheme, endpointKey)
	}
	if endpoint.IsFile() {
		source := oauth.EndpointSource(endpoint, oauth.Grant{})
		if _, err := source(context.Background()); err != nil {
			return nil, fmt.Errorf("%s: %w", endpointKey, err)
		}
		return source, nil
	}
	grant, err := s.grant(options)
	if err != nil {
		return nil, err
	}
	refresh := oauth.Refresh{
		Factor:    v.fraction("sasl.login.refresh.window.factor", "0.8"),
		Jitter:    v.fraction("sasl.login.refresh.window.jitter", "0.05"),
		MinPeriod: v.duration("sasl.login.refresh.min.period.seconds", 60, time.Second),
		Buffer:    v.duration("sasl.login.refresh.buffer.seconds", 300, time.Second),
	}
	return oauth.Cache(oauth.EndpointSource(endpoint, grant), refresh, s.Clock, s.Logger), v.err
}

func (s *setup) grant(options map[string]string) (g oauth.Grant, err error) {
	v := values{from: s.settings}
	g = oauth.Grant{
		ClientID:          v.text(clientIDKey, options["clientId"]),
		ClientSecret:      v.text(clientSecretKey, options["clientSecret"]),
		EscapeCredentials: v.flag("sasl.oauthbearer.header.urlencode"),
		Scope:             v.text("sasl.oauthbearer.scope", options["scope"]),
		JWTBearer:         s.class(retrieverKey) == assertionRetriever,
	}
	g.Assertion, err = s.assertion()
	switch {
	case err == nil && g.Assertion != nil && s.tool && g.ClientID != "" && g.ClientSecret != "":
		s.Logger.Warn("ignoring " + assertionPrefix + "*, because a client secret is set")
		g.Assertion, g.JWTBearer = nil, false
	case err != nil, g.Assertion != nil:
	case g.JWTBearer:
		err = fmt.Errorf("%s=%s needs %[3]sfile or %[3]sprivate.key.file", retrieverKey, kafkaSecurity+assertionRetriever, assertionPrefix)
	case g.ClientID == "":
		err = fmt.Errorf("%s needs %s and %s, or clientId and clientSecret in %s", endpointKey, clientIDKey, clientSecretKey, s.entry.source)
	}
	return g, cmp.Or(err, v.err)
}

// assertion returns nil if none is configured.
func (s *setup) assertion() (oauth.Source, error) {
	for _, key := range []string{"file", "private.key.file", "template.file"} {
		if err := s.checkAllowed(allowedFiles, assertionPrefix+key); err != nil {
			return nil, err
		}
	}
	v := values{from: s.settings}
	a := oauth.Assertion{
		Algorithm:    strings.ToUpper(v.text(assertionPrefix+"algorithm", "RS256")),
		KeyFile:      v.text(assertionPrefix+"private.key.file", ""),
		Passphrase:   v.text(assertionPrefix+"private.key.passphrase", ""),
		TemplateFile: v.text(assertionPrefix+"template.file", ""),
		Claims:       map[string]any{},
		Lifetime:     v.duration(assertionPrefix+"claim.exp.seconds", 300, time.Second),
		Backdate:     v.duration(assertionPrefix+"claim.nbf.seconds", 60, time.Second),
		IncludeID:    v.flag(assertionPrefix + "claim.jti.include"),
		Clock:        s.Clock,
	}
	for _, claim := range []string{"aud", "iss", "sub"} {
		if value := v.text(assertionPrefix+"claim."+claim, ""); value != "" {
			a.Claims[claim] = value
		}
	}
	source, key := a.Sign, assertionPrefix+"private.key.file"
	if path := v.text(assertionPrefix+"file", ""); path != "" {
		source, key = oauth.FileSource(path), assertionPrefix+"file"
	} else if a.KeyFile == "" {
		return nil, v.err
	}
	if _, err := source(context.Background()); err != nil {
		return nil, fmt.Errorf("%s: %w", key, err)
	}
	return source, v.err
}
