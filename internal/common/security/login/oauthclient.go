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

	"weir/internal/common/security/sasl/oauth"
)

const (
	endpointKey       = "sasl.oauthbearer.token.endpoint.url"
	clientIDKey       = "sasl.oauthbearer.client.credentials.client.id"
	clientSecretKey   = "sasl.oauthbearer.client.credentials.client.secret"
	assertionFileKey  = "sasl.oauthbearer.assertion.file"
	privateKeyFileKey = "sasl.oauthbearer.assertion.private.key.file"
	templateFileKey   = "sasl.oauthbearer.assertion.template.file"
	keystoreKey       = "ssl.keystore.location"
	allowedFiles      = "org.apache.kafka.sasl.oauthbearer.allowed.files"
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
	endpoint, err := s.endpoint(endpointKey, "sasl.login.retry.backoff.ms", "sasl.login.retry.backoff.max.ms", tlsSettings)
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
		s.Logger.Warn("ignoring sasl.oauthbearer.assertion.*, because a client secret is set")
		g.Assertion, g.JWTBearer = nil, false
	case err != nil, g.Assertion != nil:
	case g.JWTBearer:
		err = fmt.Errorf("%s=%s needs %s or %s", retrieverKey, kafkaSecurity+assertionRetriever, assertionFileKey, privateKeyFileKey)
	case g.ClientID == "":
		err = fmt.Errorf("%s needs %s and %s, or clientId and clientSecret in %s", endpointKey, clientIDKey, clientSecretKey, s.entry.source)
	}
	return g, cmp.Or(err, v.err)
}

// assertion returns nil if none is configured.
func (s *setup) assertion() (oauth.Source, error) {
	for _, key := range []string{assertionFileKey, privateKeyFileKey, templateFileKey} {
		if err := s.checkAllowed(allowedFiles, key); err != nil {
			return nil, err
		}
		if path := valueOr(s.settings, key, ""); path != "" {
			if err := s.checkFile(key, path); err != nil {
				return nil, err
			}
		}
	}
	v := values{from: s.settings}
	a := oauth.Assertion{
		Algorithm:    strings.ToUpper(v.text("sasl.oauthbearer.assertion.algorithm", "RS256")),
		KeyFile:      v.text(privateKeyFileKey, ""),
		Passphrase:   v.text("sasl.oauthbearer.assertion.private.key.passphrase", ""),
		TemplateFile: v.text(templateFileKey, ""),
		Claims:       map[string]any{},
		Lifetime:     v.duration("sasl.oauthbearer.assertion.claim.exp.seconds", 300, time.Second),
		Backdate:     v.duration("sasl.oauthbearer.assertion.claim.nbf.seconds", 60, time.Second),
		IncludeID:    v.flag("sasl.oauthbearer.assertion.claim.jti.include"),
		Clock:        s.Clock,
	}
	for _, key := range []string{
		"sasl.oauthbearer.assertion.claim.aud", "sasl.oauthbearer.assertion.claim.iss", "sasl.oauthbearer.assertion.claim.sub",
	} {
		if value := v.text(key, ""); value != "" {
			a.Claims[simpleName(key)] = value
		}
	}
	source, key := a.Sign, privateKeyFileKey
	if path := v.text(assertionFileKey, ""); path != "" {
		source, key = oauth.FileSource(path), assertionFileKey
	} else if a.KeyFile == "" {
		return nil, v.err
	}
	if _, err := source(context.Background()); err != nil {
		return nil, fmt.Errorf("%s: %w", key, err)
	}
	return source, v.err
}
