// Package textfile decodes the text files that users write. Record payloads are bytes, not text, and do not go through
// Decode.
package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// BOM is the byte order mark in UTF-8.
const BOM = "\ufeff"

// lineEnd includes the marks that files leave behind when they are concatenated.
var lineEnd = regexp.MustCompile(`(\r\n?|\n)\x{feff}*`)

// IsUTF16 reports whether data begins with a byte order mark of UTF-16.
func IsUTF16(data []byte) bool {
	return bytes.HasPrefix(data, []byte("\xff\xfe")) || bytes.HasPrefix(data, []byte("\xfe\xff"))
}

// Decode returns the text of a file in UTF-8, or in UTF-16 with a byte order mark. Every line ending becomes "\n".
// Bytes that are not valid UTF-8 stay as they are: the file's format decides what they mean.
func Decode(data []byte) (string, error) {
	text, _, err := transform.String(unicode.BOMOverride(transform.Nop), string(data))
	if err != nil {
		return "", err
	}
	text = lineEnd.ReplaceAllLiteralString(strings.TrimLeft(text, BOM), "\n")
	if at := strings.IndexAny(text, "\x00\x1a"); at >= 0 {
		line := 1 + strings.Count(text[:at], "\n")
		return "", fmt.Errorf("line %d has the byte %#02x, which is not text; save the file as plain text in UTF-8",
			line, text[at])
	}
	if IsUTF16(data) && strings.Contains(text, "\ufffd") || strings.HasPrefix(text, `{\rtf`) {
		return "", errors.New("the file is damaged or has formatting; save it as plain text in UTF-8")
	}
	return text, nil
}
