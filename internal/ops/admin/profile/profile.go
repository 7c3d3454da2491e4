// Package profile stores named client settings in the user's configuration directory.
//
//	profiles/NAME.properties  a client properties file, which also works as --command-config
//	current-profile           the name of the profile that commands use when nothing else names a cluster
package profile

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"unicode"
	"unicode/utf8"

	"weir/internal/common/base/textfile"
	"weir/internal/common/config"
	"weir/internal/ops/cli"
)

// DirVariable names a directory to use instead of the default.
const DirVariable = "WEIR_CONFIG_DIR"

const extension = ".properties"

// Store is a directory of profiles, which need not exist yet.
type Store struct {
	Dir string // "" if the user has no home directory
}

// DefaultStore returns the profiles of this user.
func DefaultStore() Store {
	if dir := os.Getenv(DirVariable); dir != "" {
		return Store{Dir: dir}
	}
	dir, err := os.UserConfigDir()
	if err != nil {
		return Store{}
	}
	return Store{Dir: filepath.Join(dir, "weir")}
}

// validName is no regular expression, because one with Unicode classes costs every node megabytes at its start.
func validName(name string) bool {
	const longest = 50
	other := func(r rune) bool {
		return !unicode.In(r, unicode.L, unicode.M, unicode.N) && !strings.ContainsRune("_.-", r)
	}
	return name != "" && name[0] != '.' && name[0] != '-' && utf8.RuneCountInString(name) <= longest && !strings.ContainsFunc(name, other)
}

// Path returns the file of a profile, which need not exist.
func (s Store) Path(name string) (string, error) {
	switch {
	case !validName(name):
		return "", cli.Failf("%q is not a profile name: use up to 50 letters, digits, '_', '.' and '-', beginning with a letter or digit", name)
	case s.Dir == "":
		return "", cli.Failf("there is no directory for profiles: set HOME or %s", DirVariable)
	}
	return filepath.Join(s.Dir, "profiles", name+extension), nil
}

// missing also covers accounts whose home is /dev/null.
func missing(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
}

// Names lists the profiles in alphabetical order.
func (s Store) Names() ([]string, error) {
	if s.Dir == "" {
		return nil, nil
	}
	entries, err := os.ReadDir(filepath.Join(s.Dir, "profiles"))
	if err != nil && !missing(err) {
		return nil, err
	}
	var names []string
	for _, entry := range entries {
		if name, ok := strings.CutSuffix(entry.Name(), extension); ok && validName(name) {
			names = append(names, name)
		}
	}
	return names, nil
}

// Profile is the content of one file.
type Profile struct {
	Name     string
	Path     string
	Settings map[string]string // references to config providers are not resolved

	mode fs.FileMode
}

// Read returns a profile without checking it. If there is none, the error is fs.ErrNotExist.
func (s Store) Read(name string) (Profile, error) {
	path, err := s.Path(name)
	if err != nil {
		return Profile{}, err
	}
	f, err := os.Open(path)
	if missing(err) {
		return Profile{}, s.unknown(name)
	} else if err != nil {
		return Profile{}, err
	}
	info, statErr := f.Stat()
	data, readErr := io.ReadAll(f)
	if err := errors.Join(statErr, readErr, f.Close()); err != nil {
		return Profile{}, err
	}
	settings, err := config.Properties(path, string(data))
	return Profile{Name: name, Path: path, Settings: settings, mode: info.Mode()}, err
}

func (s Store) unknown(name string) error {
	names, err := s.Names()
	if err != nil {
		return err
	}
	hint := "weir profile set " + name + " -b HOST:PORT creates it"
	if len(names) > 0 {
		hint = "the profiles are " + strings.Join(names, ", ") + cli.Suggest(name, names)
	}
	return &cli.Failure{Text: "there is no profile " + name + " in " + s.Dir, Hint: hint, Code: 1, Cause: fs.ErrNotExist}
}

// CheckPrivate refuses a profile that others can change, or that has secrets which others can read.
func (p Profile) CheckPrivate() error {
	var problem string
	switch {
	case p.mode&0o066 != 0 && HasSecrets(p.Settings):
		problem = "has secrets, and other users have access to its file"
	case p.mode&0o002 != 0:
		problem = "can be changed by every user"
	default:
		return nil
	}
	return &cli.Failure{Text: "the profile " + p.Name + " " + problem, Hint: "chmod 600 " + cli.Quote(p.Path), Code: 1}
}

func (s Store) currentPath() string { return filepath.Join(s.Dir, "current-profile") }

// Current returns the name of the current profile, or "" if none was chosen.
func (s Store) Current() (string, error) {
	// After su or sudo, HOME may be another user's directory.
	if _, err := os.Lstat(s.Dir); missing(err) || errors.Is(err, fs.ErrPermission) {
		return "", nil
	}
	data, err := os.ReadFile(s.currentPath())
	if missing(err) {
		return "", nil
	} else if err != nil {
		return "", err
	}
	text, err := textfile.Decode(data)
	name := strings.TrimSpace(text)
	if err != nil || !validName(name) {
		return "", &cli.Failure{
			Text: s.currentPath() + " does not hold the name of a profile", Hint: "run weir profile use NAME, or weir profile use --none", Code: 1,
		}
	}
	return name, nil
}
