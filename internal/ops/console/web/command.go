package web

import (
	"fmt"
	"strings"

	"weir/internal/common/base/escape"
	"weir/internal/ops/cli"
)

// Command returns a line for a shell that runs "weir TOOL" with the arguments against this cluster.
// Pass "[hidden]" in place of a secret.
func (r *Request) Command(tool string, args ...string) string {
	words := []string{"weir", tool, r.ConnectFlags()}
	for _, arg := range args {
		if strings.ContainsRune(arg, 0) { // a shell would cut the name there, and the command would act on another object
			return "# No command can do this: the name contains a NUL byte."
		}
		words = append(words, Quote(arg))
	}
	return strings.Join(words, " ")
}

// ConnectFlags returns the quoted flags with which a command reaches this cluster.
func (r *Request) ConnectFlags() string {
	a := r.Identity.access
	flags := "--bootstrap-server " + Quote(a.Bootstrap)
	if a.ConfigFile != "" {
		flags += " --command-config " + Quote(a.ConfigFile)
	}
	return flags
}

// Quote returns a word as a shell reads it back. A word with characters that a page cannot show or that a terminal would
// act on is written as $'…', which bash and zsh read.
func Quote(word string) string {
	if escape.Text(word) == word && !strings.ContainsAny(word, "\t\r\n") {
		return cli.Quote(word)
	}
	var b strings.Builder
	for _, c := range []byte(word) {
		if c < ' ' || c > '~' || c == '\'' || c == '\\' || c == '!' {
			fmt.Fprintf(&b, `\x%02x`, c)
		} else {
			b.WriteByte(c)
		}
	}
	return "$'" + b.String() + "'"
}
