package client

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

var (
	jaasOption = regexp.MustCompile(`(\w+)\s*=\s*(?:"((?:\\.|[^"\\])*)"|'((?:\\.|[^'\\])*)'|([^\s;]+))`)
	jaasEscape = regexp.MustCompile(`\\(?:[0-3][0-7]{2}|.)`)
)

// loginOptions are the options of the login module in sasl.jaas.config. Values may stand in single or double quotes.
func loginOptions(config string) map[string]string {
	out := map[string]string{}
	for _, m := range jaasOption.FindAllStringSubmatch(config, -1) {
		out[m[1]] = jaasEscape.ReplaceAllStringFunc(m[2]+m[3], unescape) + m[4]
	}
	return out
}

// unescape reads an escape as in C; any other character behind a backslash stands for itself.
func unescape(escape string) string {
	if r, _, _, err := strconv.UnquoteChar(escape, 0); err == nil {
		return string(r)
	}
	return escape[1:]
}

func (p Properties) sasl() (sasl.Mechanism, error) {
	login := loginOptions(p["sasl.jaas.config"])
	m := p.Or("sasl.mechanism", "GSSAPI")
	switch {
	case m == "OAUTHBEARER":
		return p.bearer(login)
	case m == "GSSAPI":
		return nil, errors.New("sasl.mechanism=GSSAPI, which is the default: Kerberos is not supported; PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 and OAUTHBEARER are")
	case m != "PLAIN" && m != "SCRAM-SHA-256" && m != "SCRAM-SHA-512":
		return nil, fmt.Errorf("sasl.mechanism=%s: PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 and OAUTHBEARER can be used", m)
	case login["username"] == "":
		return nil, errors.New(`sasl.jaas.config: there is no username in it; example: org.apache.kafka.common.security.plain.PlainLoginModule required username="alice" password="alice-secret";`)
	case m == "PLAIN":
		return plain.Auth{User: login["username"], Pass: login["password"]}.AsMechanism(), nil
	}
	auth := scram.Auth{User: login["username"], Pass: login["password"], IsToken: login["tokenauth"] == "true"}
	if m == "SCRAM-SHA-256" {
		return auth.AsSha256Mechanism(), nil
	}
	return auth.AsSha512Mechanism(), nil
}

// bearer logs in with a token: one that is made up, for tests (unsecuredLoginStringClaim_sub), that stands in a file, or that
// an OAuth server gives for a client's id and secret. Each connection asks anew: a token may have run out.
func (p Properties) bearer(login map[string]string) (sasl.Mechanism, error) {
	extensions := map[string]string{}
	for key, value := range login {
		if name, ok := strings.CutPrefix(key, "extension_"); ok {
			extensions[name] = value
		}
	}
	var token func(context.Context) (string, error)
	endpoint := p["sasl.oauthbearer.token.endpoint.url"]
	path, isFile := strings.CutPrefix(endpoint, "file://")
	switch {
	case endpoint == "" && login["unsecuredLoginStringClaim_sub"] != "":
		token = func(context.Context) (string, error) {
			return unsecured(login["unsecuredLoginStringClaim_sub"], time.Now()), nil
		}
	case isFile:
		token = func(context.Context) (string, error) {
			text, err := os.ReadFile(path)
			return strings.TrimSpace(string(text)), err
		}
	case endpoint != "":
		id, secret := p.Or("sasl.oauthbearer.client.credentials.client.id", login["clientId"]), p.Or("sasl.oauthbearer.client.credentials.client.secret", login["clientSecret"])
		if id == "" {
			return nil, errors.New("sasl.oauthbearer.token.endpoint.url needs sasl.oauthbearer.client.credentials.client.id and …client.secret, or clientId and clientSecret in sasl.jaas.config")
		}
		scope := p.Or("sasl.oauthbearer.scope", login["scope"])
		conf, err := p.tls()
		if err != nil {
			return nil, err
		}
		web := &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{TLSClientConfig: conf, Proxy: http.ProxyFromEnvironment}}
		token = func(ctx context.Context) (string, error) { return credentials(ctx, web, endpoint, id, secret, scope) }
	default:
		return nil, errors.New("sasl.mechanism=OAUTHBEARER needs sasl.oauthbearer.token.endpoint.url: where an OAuth server gives tokens, or file:///path of one")
	}
	return oauth.Oauth(func(ctx context.Context) (oauth.Auth, error) {
		text, err := token(ctx)
		if err != nil {
			return oauth.Auth{}, fmt.Errorf("OAUTHBEARER: no token: %w", err)
		}
		return oauth.Auth{Token: text, Extensions: extensions}, nil
	}), nil
}

// unsecured is a token without a signature, which only brokers set up for tests accept.
func unsecured(subject string, now time.Time) string {
	part := func(format string, args ...any) string {
		return base64.RawURLEncoding.EncodeToString(fmt.Appendf(nil, format, args...))
	}
	return part(`{"alg":"none"}`) + "." + part(`{"sub":%q,"iat":%d,"exp":%d}`, subject, now.Unix(), now.Add(time.Hour).Unix()) + "."
}

// credentials asks an OAuth server for a token (RFC 6749, section 4.4).
func credentials(ctx context.Context, web *http.Client, endpoint, id, secret, scope string) (string, error) {
	form := url.Values{"grant_type": {"client_credentials"}}
	if scope != "" {
		form.Set("scope", scope)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, endpoint, strings.NewReader(form.Encode()))
	if err != nil {
		return "", err
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	req.SetBasicAuth(id, secret)
	resp, err := web.Do(req)
	if err != nil {
		return "", err
	}
	defer func() { _ = resp.Body.Close() }()
	const enough = 1 << 20
	text, err := io.ReadAll(io.LimitReader(resp.Body, enough))
	if err != nil {
		return "", err
	}
	var answer struct {
		Token string `json:"access_token"`
	}
	if resp.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s answers %s: %.200s", endpoint, resp.Status, text)
	}
	if err := json.Unmarshal(text, &answer); err != nil {
		return "", fmt.Errorf("%s: %w", endpoint, err)
	}
	if answer.Token == "" {
		return "", fmt.Errorf("%s: there is no access_token in the answer", endpoint)
	}
	return answer.Token, nil
}
