package connect

import (
	"errors"
	"log/slog"
	"net/url"
	"strconv"
	"strings"

	"weir/internal/ops/admin/client"
)

const loginKey = "basic.auth.user.info"

func parseAddress(address string) (*url.URL, error) {
	u, err := url.Parse(address)
	isHTTP := err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Hostname() != ""
	// An unencoded "/", "?" or "#" in a password would move its rest into the address, which pages show.
	if !isHTTP || strings.ContainsAny(address, "?#") || strings.ContainsAny(u.Host+u.Path, "@,") {
		return nil, errors.New("give one URL such as http://host:8083, with any password in it percent-encoded")
	}
	if _, err := strconv.ParseUint(u.Port(), 10, 16); err != nil && u.Port() != "" {
		return nil, errors.New("the URL's port is above 65535")
	}
	return u, nil
}

// chooseLogin returns nil if neither the URL nor the settings have a login.
func chooseLogin(u *url.URL, props client.Properties) (*url.Userinfo, error) {
	login := strings.TrimSpace(props[loginKey])
	if login == "" {
		return u.User, nil
	}
	if u.User != nil {
		return nil, errors.New("give the login either in the URL or in " + loginKey)
	}
	name, password, ok := strings.Cut(login, ":")
	isQuoted := strings.ContainsAny(login[:1], `"'`) && strings.HasSuffix(login, login[:1])
	if !ok || isQuoted {
		return nil, errors.New(loginKey + " must be user:password, without quotes")
	}
	return url.UserPassword(name, password), nil
}

// warnOfUnused names no key, because a line that holds only a password is read as one.
func warnOfUnused(u *url.URL, props client.Properties, logger *slog.Logger) {
	hasTLS, others := false, 0
	for key := range props {
		switch {
		case strings.HasPrefix(key, "ssl."):
			hasTLS = true
		case key != loginKey && !strings.HasPrefix(key, "config.providers"):
			others++
		}
	}
	if others > 0 {
		logger.Warn("ignoring settings for Connect other than basic.auth.user.info and ssl.*", "count", others)
	}
	if hasTLS && u.Scheme == "http" {
		logger.Warn("ignoring the ssl.* settings for Connect, because its URL does not begin with https://")
	}
}
