package container

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"syscall"

	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
)

const bitnamiPrefix = "KAFKA_CFG_"

func isBitnamiSetting(entry string) bool {
	return strings.HasPrefix(entry, bitnamiPrefix) && !serviceLink().MatchString(entry)
}

func plainName(name string) string {
	return "KAFKA_" + strings.TrimPrefix(name, bitnamiPrefix)
}

// HasBitnami reports whether there is a KAFKA_CFG_* variable.
func HasBitnami(environ []string) bool { return slices.ContainsFunc(environ, isBitnamiSetting) }

// maySetRole reports whether a file, an override or a plain variable gives the node's role.
func maySetRole(in config.Input) bool { return maySet(in, "process.roles", "zookeeper.connect") }

// maySet reports whether one of the keys is set, or the input is malformed, which loading it reports.
func maySet(in config.Input, keys ...string) bool {
	file, fileErr := config.ParseSettings(in.Name, in.Text, in.Overrides)
	variables, _, variablesErr := config.VariableSettings(in.Environ)
	if fileErr != nil || variablesErr != nil {
		return true
	}
	return slices.ContainsFunc(slices.Concat(file, variables), func(s config.Setting) bool {
		return slices.Contains(keys, s.Key) && config.Trim(s.Value) != ""
	})
}

// TranslateBitnami returns the environment with Bitnami's names replaced by those of Apache Kafka's image.
// It refuses two names for one setting if their values differ.
func TranslateBitnami(environ []string) ([]string, error) {
	given := Read(environ)
	var kept, renamed []string
	for _, entry := range environ {
		name, value, _ := strings.Cut(entry, "=")
		var plain string
		switch {
		case name == "KAFKA_KRAFT_CLUSTER_ID" || name == "KAFKA_CLUSTER_ID":
			plain = "CLUSTER_ID"
		case isBitnamiSetting(entry):
			plain = plainName(name)
		default:
			kept = append(kept, entry)
			continue
		}
		if given[name] != "" && given[plain] != "" && given[plain] != value {
			return nil, &config.Error{File: name, Reason: plain + " has another value; remove one of the two"}
		}
		given[plain] = cmp.Or(given[plain], given[name])
		renamed = append(renamed, plain+"="+given[plain])
	}
	return append(kept, renamed...), nil
}

// RestoreBitnamiNames makes a report name the variables as they stand in the untranslated environment.
func RestoreBitnamiNames(report *config.Report, environ []string) {
	written := map[string]string{}
	given := Read(environ)
	for name, value := range given {
		if strings.HasPrefix(name, bitnamiPrefix) && value != "" && given[plainName(name)] == "" {
			written[plainName(name)] = name
		}
	}
	for _, problem := range report.Problems {
		problem.File = cmp.Or(written[problem.File], problem.File)
	}
	for _, warnings := range [][]config.Warning{report.Warnings, report.Harmless} {
		for i, warning := range warnings {
			warnings[i].File = cmp.Or(written[warning.File], warning.File)
		}
	}
}

// RefuseBitnamiFile keeps a node from starting without the settings that were mounted for Bitnami's image.
func RefuseBitnamiFile(fsys vfs.FS, fileInUse string) error {
	for _, dir := range []string{"/bitnami/kafka/config", "/opt/bitnami/kafka/config"} {
		name := dir + "/server.properties"
		_, err := fsys.Stat(name)
		switch {
		case name == fileInUse, errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ENOTDIR):
		case err != nil:
			return fmt.Errorf("cannot check for Bitnami's settings: %w", err)
		default:
			return fmt.Errorf("%s is not read; move its settings into KAFKA_CFG_* variables, and remove it", name)
		}
	}
	return nil
}
