package client

import (
	"net/http"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"

	"weir/internal/common/security/jaas"
)

// PasswordLogin is a mechanism for Options.Login that keeps its password for HTTPLogin.
type PasswordLogin struct {
	sasl.Mechanism
	User, Password string
}

// HTTPLogin returns the name of the client's SASL mechanism, and a function that adds its password or token to a request.
// The function is nil if the client has neither.
func (c *Client) HTTPLogin() (mechanism string, authorize func(*http.Request) error, err error) {
	if !strings.HasPrefix(c.Props.Protocol(), "SASL_") {
		return "", nil, nil
	}
	login := c.login
	if login == nil {
		if login, err = c.Props.sasl(); err != nil {
			return "", nil, err
		}
		if options := jaas.FindOptions(c.Props["sasl.jaas.config"]); options["username"] != "" {
			login = PasswordLogin{login, options["username"], options["password"]}
		}
	}
	switch p, hasPassword := login.(PasswordLogin); {
	case login.Name() == "OAUTHBEARER":
		authorize = func(req *http.Request) error { return addToken(req, login) }
	case hasPassword && login.Name() != "GSSAPI":
		authorize = func(req *http.Request) error {
			req.SetBasicAuth(p.User, p.Password)
			return nil
		}
	}
	return login.Name(), authorize, nil
}

// addToken takes the header from OAUTHBEARER's first message (RFC 7628), so the mechanism renews the token as usual.
func addToken(req *http.Request, login sasl.Mechanism) error {
	_, first, err := login.Authenticate(req.Context(), req.URL.Host)
	if err != nil {
		return err
	}
	_, rest, _ := strings.Cut(string(first), "\x01auth=")
	header, _, _ := strings.Cut(rest, "\x01")
	req.Header.Set("Authorization", header)
	return nil
}
