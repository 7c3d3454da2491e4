package profile

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode"
	"unicode/utf16"

	"weir/internal/ops/admin/secretfile"
)

// Write creates or replaces a profile.
func (s Store) Write(name string, settings map[string]string) error {
	path, err := s.Path(name)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return fmt.Errorf("%w; set %s to a directory in which this user can write", err, DirVariable)
	}
	if err := os.Chmod(filepath.Dir(path), 0o700); err != nil { // it may have been made by hand
		return err
	}
	return writePrivate(path, Format(settings))
}

// Use makes an existing profile the current one.
func (s Store) Use(name string) error {
	if _, err := s.Read(name); err != nil {
		return err
	}
	return writePrivate(s.currentPath(), name+"\n")
}

// UseNone leaves no profile as the current one.
func (s Store) UseNone() error {
	if s.Dir == "" {
		return nil
	}
	if err := os.Remove(s.currentPath()); err != nil && !missing(err) {
		return err
	}
	return nil
}

// Delete removes a profile, also a damaged one, and reports whether it was the current one.
func (s Store) Delete(name string) (wasCurrent bool, err error) {
	path, err := s.Path(name)
	if err != nil {
		return false, err
	}
	current, err := s.Current()
	if err != nil {
		return false, err
	}
	switch err := os.Remove(path); {
	case missing(err) && current != name:
		return false, s.unknown(name)
	case err != nil && !missing(err):
		return false, err
	case current != name:
		return false, nil
	}
	return true, s.UseNone()
}

// writePrivate replaces a file in one step. Its content is never readable by others, and a symbolic link stays one.
func writePrivate(path, text string) error {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	return secretfile.Replace(path, []byte(text), 0o600, secretfile.OwnGroup)
}

// Format returns settings as the sorted lines of a properties file. It is ASCII, which Java's tools read in any locale.
func Format(settings map[string]string) string {
	var b strings.Builder
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		value := escape(settings[key], `\`)
		if strings.HasPrefix(value, " ") {
			value = `\` + value
		}
		b.WriteString(escape(key, `\=: #!`) + "=" + value + "\n")
	}
	return b.String()
}

func escape(text, special string) string {
	var b strings.Builder
	for _, r := range text {
		switch {
		case r == '\n':
			b.WriteString(`\n`)
		case r < ' ' || r >= unicode.MaxASCII:
			for _, unit := range utf16.AppendRune(nil, r) {
				fmt.Fprintf(&b, `\u%04x`, unit)
			}
		case strings.ContainsRune(special, r):
			b.WriteString(`\` + string(r))
		default:
			b.WriteRune(r)
		}
	}
	return b.String()
}
