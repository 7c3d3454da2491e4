package jaas

import (
	"regexp"
	"strconv"
)

var (
	looseOption = regexp.MustCompile(`((?:ssl\.[\w.]*)?\w+)\s*=\s*(?:"((?:\\.|[^"\\])*)"|'((?:\\.|[^'\\])*)'|([^\s;]+))`)
	looseEscape = regexp.MustCompile(`\\(?:[0-3][0-7]{2}|.)`)
)

// FindOptions returns every name=value in a text, which need not be valid JAAS. Tools accept such a sasl.jaas.config.
func FindOptions(text string) map[string]string {
	decode := func(escape string) string {
		if r, _, _, err := strconv.UnquoteChar(escape, 0); err == nil {
			return string(r)
		}
		return escape[1:]
	}
	options := map[string]string{}
	for _, m := range looseOption.FindAllStringSubmatch(text, -1) {
		options[m[1]] = looseEscape.ReplaceAllStringFunc(m[2]+m[3], decode) + m[4]
	}
	return options
}
