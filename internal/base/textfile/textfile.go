// Package textfile decodes the text files that users write, however an editor, a shell or a spreadsheet saved them.
// Record payloads are bytes, not text, and do not go through Decode.
package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

// BOM is the byte order mark in UTF-8.
const BOM = "\ufeff"

// wideEncoding is an encoding whose code units have several bytes.
type wideEncoding struct {
	name     string
	mark     string
	width    int // bytes of a code unit
	low      int // index of the least significant byte in a code unit
	encoding encoding.Encoding
}

// detectWide recognizes UTF-16 and UTF-32 by the byte order mark, or by ASCII characters at the start of the text.
func detectWide(data []byte) (wideEncoding, bool) {
	// UTF-32 comes first because its little-endian mark begins with that of UTF-16.
	all := []wideEncoding{
		{"UTF-32", "\xff\xfe\x00\x00", 4, 0, utf32.UTF32(utf32.LittleEndian, utf32.IgnoreBOM)},
		{"UTF-32", "\x00\x00\xfe\xff", 4, 3, utf32.UTF32(utf32.BigEndian, utf32.IgnoreBOM)},
		{"UTF-16", "\xff\xfe", 2, 0, unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)},
		{"UTF-16", "\xfe\xff", 2, 1, unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)},
	}
	for _, e := range all {
		if bytes.HasPrefix(data, []byte(e.mark)) || e.startsWithASCII(data) {
			return e, true
		}
	}
	return wideEncoding{}, false
}

// startsWithASCII reports whether the first two code units are ASCII characters other than NUL.
func (e wideEncoding) startsWithASCII(data []byte) bool {
	if len(data) < 2*e.width {
		return false
	}
	for i, b := range data[:2*e.width] {
		if b >= 0x80 || (b != 0) != (i%e.width == e.low) {
			return false
		}
	}
	return true
}

// WideEncoding returns "UTF-16" or "UTF-32" if data looks like the start of such a text, and otherwise "".
func WideEncoding(data []byte) string {
	e, _ := detectWide(data)
	return e.name
}

// Decode returns the text of a file. UTF-16 and UTF-32 become UTF-8; every line ending becomes "\n"; byte order marks at the
// start of lines (concatenated files have several) and a final Ctrl-Z are removed. All other bytes stay as they are, also
// those that are not valid UTF-8: the file's format decides what they mean.
func Decode(data []byte) (string, error) {
	if err := checkSignature(data); err != nil {
		return "", err
	}
	if e, ok := detectWide(data); ok {
		if len(data)%e.width != 0 {
			return "", fmt.Errorf("the file is in %s but ends in the middle of a character; save it as UTF-8", e.name)
		}
		var err error
		if data, err = e.encoding.NewDecoder().Bytes(data); err != nil {
			return "", fmt.Errorf("the file is not valid %s: %w", e.name, err)
		}
		if bytes.IndexByte(data, 0) >= 0 || bytes.Contains(data, []byte("\ufffd")) {
			return "", fmt.Errorf("the file begins as %s but contains other data; save it as UTF-8", e.name)
		}
	}
	text := strings.TrimSuffix(string(data), "\x1a")
	text = strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text)
	var out strings.Builder
	out.Grow(len(text))
	for line := range strings.Lines(text) {
		for strings.HasPrefix(line, BOM) {
			line = line[len(BOM):]
		}
		out.WriteString(line)
	}
	return out.String(), nil
}

// checkSignature rejects the formats that are easily mistaken for the text in them.
func checkSignature(data []byte) error {
	for _, f := range []struct{ signature, message string }{
		{"PK\x03\x04", "the file is a ZIP archive or an office document; export it as plain text"},
		{"\xd0\xcf\x11\xe0", "the file is an office document; export it as plain text"},
		{"\x1f\x8b\x08", "the file is compressed with gzip; decompress it first"},
		{`{\rtf1`, "the file is in Rich Text Format; save it as plain text"},
	} {
		if bytes.HasPrefix(data, []byte(f.signature)) {
			return errors.New(f.message)
		}
	}
	return nil
}
