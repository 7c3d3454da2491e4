package login

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"weir/internal/common/security/sasl"
	"weir/internal/common/security/sasl/oauth"
	"weir/internal/common/security/tlsconfig"
)

const (
	jwksKey     = "sasl.oauthbearer.jwks.endpoint.url"
	groupsKey   = "weir.sasl.oauthbearer.groups.claim.name"
	allowedURLs = "org.apache.kafka.sasl.oauthbearer.allowed.urls"

	issuerKey      = "sasl.oauthbearer.expected.issuer"
	audienceKey    = "sasl.oauthbearer.expected.audience"
	anyIssuerKey   = "sasl.oauthbearer.allow.unverified.issuer"
	anyAudienceKey = "sasl.oauthbearer.allow.unverified.audience"
)

// ErrNoProviderKeys fails a check, but not a start.
var ErrNoProviderKeys = errors.New("cannot load the identity provider's keys")

func oauthServer(s *setup) (sasl.Mechanism, error) {
	options, err := s.entry.only(oauthModule)
	if err != nil {
		return nil, err
	}
	handler := s.class(serverHandlerKey)
	if handler == signedValidator || handler == signedValidatorOld {
		return s.signedServer(options)
	}
	if handler == "" { // Kafka would accept unsigned tokens
		return nil, fmt.Errorf("OAUTHBEARER has no validator, so any client could log in as any user: "+
			"set oauthbearer.%s for this listener to %s, with %s; in a test, unsigned tokens need %s",
			serverHandlerKey, kafkaSecurity+signedValidator, jwksKey, kafkaSecurity+unsecuredValidator)
	}
	v := values{from: options}
	validator := oauth.Unsecured{
		SubjectClaim:   v.text("unsecuredValidatorPrincipalClaimName", "sub"),
		ScopeClaim:     v.text("unsecuredValidatorScopeClaimName", "scope"),
		GroupsClaim:    valueOr(s.settings, groupsKey, ""),
		RequiredScopes: strings.Fields(options["unsecuredValidatorRequiredScope"]),
		ClockSkew:      v.duration("unsecuredValidatorAllowableClockSkewMs", 0, time.Millisecond),
		Clock:          s.Clock,
	}
	if v.err != nil {
		return nil, fmt.Errorf("%s: %w", s.entry.source, v.err)
	}
	s.Logger.Warn("OAUTHBEARER accepts unsigned tokens, so any client can log in as any user; do not use this in production",
		"fix", "set "+jwksKey+" and "+serverHandlerKey+"="+kafkaSecurity+signedValidator)
	return oauth.NewServer(validator), nil
}

func (s *setup) signedServer(options map[string]string) (sasl.Mechanism, error) {
	if s.class(validatorKey) == clientValidator {
		return nil, fmt.Errorf("%s=%s verifies no signature and cannot be used on a listener", validatorKey, kafkaSecurity+clientValidator)
	}
	endpoint, err := s.endpoint(jwksKey,
		"sasl.oauthbearer.jwks.endpoint.retry.backoff.ms", "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms", options)
	if err != nil {
		return nil, err
	}
	v := values{from: s.settings}
	validator := oauth.Signed{
		Audiences:    splitList(s.settings[audienceKey]),
		Issuer:       v.text(issuerKey, ""),
		SubjectClaim: v.text("sasl.oauthbearer.sub.claim.name", "sub"),
		ScopeClaim:   v.text("sasl.oauthbearer.scope.claim.name", "scope"),
		GroupsClaim:  v.text(groupsKey, ""),
		ClockSkew:    v.duration("sasl.oauthbearer.clock.skew.seconds", 30, time.Second),
		Clock:        s.Clock,
	}
	refresh := v.duration("sasl.oauthbearer.jwks.endpoint.refresh.ms", 3_600_000, time.Millisecond)
	anyIssuer := v.flag(anyIssuerKey)
	if v.err != nil {
		return nil, v.err
	}
	// A provider can sign the tokens of all its customers with the same keys.
	if validator.Issuer == "" && !anyIssuer {
		return nil, fmt.Errorf("%s is not set: %s", issuerKey, explainWaiver(issuerKey, anyIssuerKey))
	}
	if len(validator.Audiences) == 0 {
		validator.AnyAudience, err = s.allowAnyAudience()
		if err != nil {
			return nil, err
		}
	}
	if s.Offline && !endpoint.IsFile() {
		return oauth.NewServer(validator), nil
	}
	if s.KeysMayBeLate && !endpoint.IsFile() {
		validator.Keys = oauth.OpenKeySet(context.Background(), endpoint, refresh, s.Logger)
		return oauth.NewServer(validator), nil
	}
	if validator.Keys, err = oauth.LoadKeySet(context.Background(), endpoint, refresh, s.Logger); err != nil {
		if !endpoint.IsFile() {
			err = fmt.Errorf("%w: %w", ErrNoProviderKeys, err)
		}
		return nil, fmt.Errorf("%s: %w", jwksKey, err)
	}
	return oauth.NewServer(validator), nil
}

// allowAnyAudience reports whether the operator has waived the check of the audience. Apache Kafka 4.4 does not start
// without the waiver. Its earlier files are safe and keep starting, so only an explicit false is an error.
func (s *setup) allowAnyAudience() (bool, error) {
	fix := explainWaiver(audienceKey, anyAudienceKey)
	v := values{from: s.settings}
	switch {
	case v.text(anyAudienceKey, "") == "":
		s.Logger.Warn(audienceKey+" is not set: only tokens without an audience are accepted; "+
			"Apache Kafka 4.4 does not start with these settings", "fix", fix)
		return false, nil
	case v.flag(anyAudienceKey):
		return true, nil
	case v.err != nil:
		return false, v.err
	}
	return false, fmt.Errorf("%s is false, but %s is not set: %s", anyAudienceKey, audienceKey, fix)
}

func explainWaiver(expected, waiver string) string {
	return fmt.Sprintf("set %s, or set %s=true to leave that claim unchecked", expected, waiver)
}

// endpoint reads the URL in key. The ssl.* options among tlsSettings apply to it.
func (s *setup) endpoint(key, backoffKey, maxBackoffKey string, tlsSettings map[string]string) (oauth.Endpoint, error) {
	v := values{from: s.settings}
	text := v.text(key, "")
	u, err := url.Parse(text)
	if err != nil || !slices.Contains([]string{"http", "https", "file"}, u.Scheme) || u.Scheme != "file" && u.Host == "" {
		return oauth.Endpoint{}, fmt.Errorf("%s must be set to an http, https or file URL", key)
	}
	if err := s.checkAllowed(allowedURLs, key); err != nil {
		return oauth.Endpoint{}, err
	}
	e := oauth.Endpoint{
		URL:            u,
		ConnectTimeout: v.duration("sasl.login.connect.timeout.ms", 0, time.Millisecond),
		ReadTimeout:    v.duration("sasl.login.read.timeout.ms", 0, time.Millisecond),
		Backoff:        v.duration(backoffKey, 100, time.Millisecond),
		MaxBackoff:     v.duration(maxBackoffKey, 10_000, time.Millisecond),
		Clock:          s.Clock,
	}
	if e.IsFile() {
		err = s.checkFile(key, e.Path())
	} else if path := strings.TrimSpace(tlsSettings[keystoreKey]); path != "" {
		err = s.checkFile(keystoreKey, path)
	}
	if err != nil {
		return oauth.Endpoint{}, err
	}
	e.RedirectPost = s.tool
	https := tlsconfig.Environment{JavaProperties: s.Properties, HTTPS: true, Logger: s.Logger}
	switch {
	case u.Scheme != "https":
	case s.tool:
		e.TLS, err = tlsconfig.Tool(tlsSettings, https)
	default:
		e.TLS, err = tlsconfig.Client(tlsSettings, https)
	}
	if err != nil {
		return oauth.Endpoint{}, fmt.Errorf("TLS for %s: %w", key, err)
	}
	return e, v.err
}

// CheckDynamicURLs refuses a key set URL that is neither in a listener's settings from the file nor in Kafka's allow list.
// Otherwise AlterConfigs could make a node fetch any URL.
func CheckDynamicURLs(settings, fromFile map[string]string, env Environment) error {
	allowed := splitList(env.Properties[allowedURLs])
	for key, value := range fromFile {
		if strings.HasSuffix(key, jwksKey) {
			allowed = append(allowed, strings.TrimSpace(value))
		}
	}
	for key := range settings {
		if value := valueOr(settings, key, ""); strings.HasSuffix(key, jwksKey) && value != "" && !slices.Contains(allowed, value) {
			return fmt.Errorf("a dynamic %s must be listed in -D%s in KAFKA_OPTS", jwksKey, allowedURLs)
		}
	}
	return nil
}

// checkAllowed enforces one of Kafka's allow lists, if it is set.
func (s *setup) checkAllowed(property, key string) error {
	list, restricted := s.Properties[property]
	if value := valueOr(s.settings, key, ""); restricted && value != "" && !slices.Contains(splitList(list), value) {
		return fmt.Errorf("%s is not listed in -D%s in KAFKA_OPTS", key, property)
	}
	return nil
}
