package cli

import (
	"strings"

	"weir/internal/common/base/lazy"
)

// secretKey is loose on purpose: the arguments that an error repeats are often mistyped.
var secretKey = lazy.Regexp(`(?i)(scram.?sha|pas+w|secret|jaas|keystore\.key)[\w.-]*\s*[=:]`)

// HasSecret reports whether an argument seems to set a password or a key.
func HasSecret(arg string) bool { return secretKey().MatchString(arg) }

// HideSecret returns an argument for an error message, cut where a secret may begin.
func HideSecret(arg string) string {
	if at := secretKey().FindStringIndex(arg); at != nil {
		return arg[:at[1]] + "[hidden]"
	}
	return arg
}

// HideSecrets returns a command line for an error message. It also leaves out the words between a secret and the next
// flag, because the shell splits an unquoted secret at spaces.
func HideSecrets(args []string) string {
	var shown []string
	inSecret := false
	for _, arg := range args {
		if inSecret && !strings.HasPrefix(arg, "--") {
			continue
		}
		shown, inSecret = append(shown, HideSecret(arg)), HasSecret(arg)
	}
	return strings.Join(shown, " ")
}
