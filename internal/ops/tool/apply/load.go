package apply

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"weir/internal/ops/admin/manifest"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

// Load reads files, folders and, for "-", stdin, with the passwords and schemas that they name. It needs no cluster.
func Load(paths []string, stdin io.Reader) (*manifest.Spec, error) {
	spec, err := loadFiles(paths, stdin)
	if err != nil {
		return nil, err
	}
	if err := readPasswords(spec); err != nil {
		return nil, err
	}
	return spec, nil
}

func loadFiles(paths []string, stdin io.Reader) (*manifest.Spec, error) {
	names, warnings, err := listFiles(paths)
	if err != nil {
		return nil, err
	}
	if err := refuseKustomizations(names); err != nil {
		return nil, err
	}
	var files []manifest.File
	left := int64(manifest.MaxBytes + 1) // enough for the parser to refuse them
	for _, name := range names {
		file := manifest.File{Name: name}
		if name == "-" && stdin != nil {
			file.Name = "stdin"
			file.Data, err = io.ReadAll(io.LimitReader(stdin, left))
		} else {
			file.Data, err = readAtMost(name, left)
		}
		if err != nil {
			return nil, err
		}
		left -= int64(len(file.Data))
		files = append(files, file)
	}
	spec, err := manifest.Parse(files...)
	if err != nil {
		return nil, err
	}
	if err := readSchemaFiles(spec); err != nil {
		return nil, err
	}
	spec.Warnings = append(spec.Warnings, warnings...)
	return spec, nil
}

// LoadText is Load for text in memory. The name is for messages.
func LoadText(name string, text []byte) (*manifest.Spec, error) {
	spec, err := manifest.Parse(manifest.File{Name: name, Data: text})
	if err != nil {
		return nil, err
	}
	if err := errors.Join(readSchemaFiles(spec), readPasswords(spec)); err != nil {
		return nil, err
	}
	return spec, nil
}

// listFiles replaces each folder with its files. It skips subfolders, which often belong to different clusters.
func listFiles(paths []string) (names, warnings []string, _ error) {
	for _, path := range paths {
		if info, err := os.Stat(path); err != nil || !info.IsDir() { // opening it reports the error
			names = append(names, path)
			continue
		}
		entries, err := os.ReadDir(path)
		if err != nil {
			return nil, nil, err
		}
		before := len(names)
		for _, entry := range entries {
			name := filepath.Join(path, entry.Name())
			switch {
			case strings.HasPrefix(entry.Name(), "."):
			case entry.IsDir():
				warnings = append(warnings, "skipped the subfolder "+name)
			case slices.Contains(kustomizationNames, entry.Name()),
				slices.Contains([]string{".yaml", ".yml", ".json"}, strings.ToLower(filepath.Ext(name))):
				names = append(names, name)
			}
		}
		if len(names) == before {
			return nil, nil, fmt.Errorf("%s has no .yaml, .yml or .json file; subfolders are not read", path)
		}
	}
	return names, warnings, nil
}

var kustomizationNames = []string{"kustomization.yaml", "kustomization.yml", "Kustomization"}

// refuseKustomizations also refuses a file that is given without the kustomization beside it, which may rename or patch
// its resources.
func refuseKustomizations(names []string) error {
	for _, name := range names {
		folder := filepath.Dir(name)
		for _, base := range kustomizationNames {
			_, err := os.Stat(filepath.Join(folder, base))
			if err == nil && name != "-" {
				const format = "%s has a kustomization, which this command does not render; " +
					"run: kubectl kustomize %s | weir apply -"
				return fmt.Errorf(format, folder, cli.Quote(folder))
			}
		}
	}
	return nil
}

func readAtMost(name string, limit int64) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	data, err := io.ReadAll(io.LimitReader(f, limit))
	return data, errors.Join(err, f.Close())
}

func readPasswords(spec *manifest.Spec) error {
	var problems []error
	owners := map[string]string{} // of the default variables that are set
	for _, name := range slices.Sorted(maps.Keys(spec.Users)) {
		u := spec.Users[name]
		if u.PasswordEnv == "" && u.PasswordFile == "" {
			u.PasswordEnv = u.DefaultVariable()
			if _, isSet := os.LookupEnv(u.PasswordEnv); !isSet {
				continue
			}
			if other := owners[u.PasswordEnv]; other != "" {
				const format = "%s: users %q and %q would share %s; name another source, or apply them separately"
				problems = append(problems, fmt.Errorf(format, u.At, other, name, u.PasswordEnv))
			}
			owners[u.PasswordEnv] = name
		}
		password, err := readPassword(u)
		if err != nil {
			problems = append(problems, fmt.Errorf("%s: the password of user %q: %w", u.At, name, err))
		}
		u.Password = manifest.Secret(password)
		spec.Users[name] = u
	}
	return errors.Join(problems...)
}

// readPassword names no declared source in its errors, because a template may have put the password in its place.
func readPassword(u manifest.User) (string, error) {
	if u.PasswordFile != "" {
		path := u.PasswordFile
		if !filepath.IsAbs(path) {
			path = filepath.Join(filepath.Dir(u.At.File), path)
		}
		return short.ReadPasswordFile(path)
	}
	u.PasswordEnv = cmp.Or(u.PasswordEnv, u.DefaultVariable())
	password := os.Getenv(u.PasswordEnv)
	switch {
	case password != "":
		return short.ParsePassword(password)
	case u.PasswordEnv == u.DefaultVariable():
		return "", fmt.Errorf("the variable %s is empty or not set", u.PasswordEnv)
	}
	return "", errors.New("its variable is empty or not set; env takes the name of a variable, without $")
}
