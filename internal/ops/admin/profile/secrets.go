package profile

import (
	"strings"

	"weir/internal/common/base/lazy"
	"weir/internal/ops/cli"
)

// providerReference is a value that only says where a config provider finds the secret.
var providerReference = lazy.Regexp(`^\$\{[^{}]*\}$`)

// urlLogin is the user and password in a URL.
var urlLogin = lazy.Regexp(`://[^/]*@`)

// IsSecret reports whether a setting holds a password, a token or a private key.
func IsSecret(key, value string) bool {
	if value = strings.TrimSpace(value); value == "" || providerReference().MatchString(value) {
		return false
	}
	return cli.HasSecret(key+"=") || cli.HasSecret(value) || urlLogin().MatchString(value) ||
		strings.HasSuffix(key, "user.info") || strings.HasSuffix(key, ".token") || strings.HasSuffix(key, "passphrase")
}

// HasSecrets reports whether any of the settings is a secret.
func HasSecrets(settings map[string]string) bool {
	for key, value := range settings {
		if IsSecret(key, value) {
			return true
		}
	}
	return false
}
