package names

import (
	"encoding/hex"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/cases"
	"golang.org/x/text/language"
	"golang.org/x/text/unicode/norm"
)

// Directory is a distinguished name in a form for comparisons, with the most general component first.
type Directory []string

// ParseDirectory reads a DER name, such as x509.Certificate.RawSubject.
func ParseDirectory(der []byte) (Directory, error) {
	components, err := parseComponents(der)
	if err != nil {
		return nil, err
	}
	var name Directory
	for _, component := range components {
		var attributes []string
		for _, a := range component {
			attributes = append(attributes, a.Type.String()+"="+a.normalize())
		}
		slices.Sort(attributes)
		name = append(name, strings.Join(attributes, "+"))
	}
	return name, nil
}

// Contains reports whether name is d or lies below it.
func (d Directory) Contains(name Directory) bool {
	return len(name) >= len(d) && slices.Equal(name[:len(d)], d)
}

// normalize drops letter case, extra spaces and the type of a string. Subject prints all string types alike, so a name that
// is excluded in one must be excluded in all.
func (a attribute) normalize() string {
	if !isString(a.Value) || !utf8.Valid(a.Value.Bytes) {
		return hex.EncodeToString(a.Value.FullBytes)
	}
	words := strings.FieldsFunc(string(a.Value.Bytes), func(r rune) bool { return r == ' ' })
	upper := cases.Upper(language.Und).String(strings.Join(words, " "))
	return strconv.Quote(norm.NFKD.String(strings.ToLower(upper)))
}
