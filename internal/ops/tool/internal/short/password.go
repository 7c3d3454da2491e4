package short

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode/utf8"

	"weir/internal/common/base/textfile"
)

// MaxPasswordBytes is the size of the largest password file.
const MaxPasswordBytes = 64 << 10

// ParsePassword drops final line breaks, and refuses all but one line of text.
func ParsePassword(text string) (string, error) {
	password := strings.TrimRight(text, "\r\n")
	switch {
	case password == "":
		return "", errors.New("the password is empty")
	case strings.ContainsAny(password, "\r\n"), !utf8.ValidString(password):
		return "", errors.New("the password must be one line of UTF-8 text")
	}
	return password, nil
}

// ReadPasswordFile never names the path in an error, because the password may have been given in its place.
func ReadPasswordFile(path string) (string, error) {
	file, err := os.Open(path)
	if err != nil {
		return "", hidePath(err)
	}
	defer func() { _ = file.Close() }() // it is only read
	return ReadPassword(file)
}

// ReadPassword reads a password in any encoding that editors save.
func ReadPassword(input io.Reader) (string, error) {
	data, err := io.ReadAll(io.LimitReader(input, MaxPasswordBytes+1))
	if err != nil {
		return "", hidePath(err)
	}
	if len(data) > MaxPasswordBytes {
		return "", errors.New("the file is too large for a password")
	}
	text, err := textfile.Decode(data)
	if err != nil {
		return "", hidePath(err)
	}
	return ParsePassword(text)
}

func hidePath(err error) error {
	if failure, ok := errors.AsType[*os.PathError](err); ok {
		err = failure.Err
	}
	return fmt.Errorf("the password file cannot be read: %w", err)
}
