package container

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"weir/internal/base/lazy"
	"weir/internal/base/vfs"
	"weir/internal/config"
	"weir/internal/metadata/format"
)

// A node may get its role from a plain KAFKA_* variable, and other settings from KAFKA_CFG_* variables. Releases up to
// 0.7 did not read those, and reading them could change a node's id, directory or retention. So only a node that
// starts without data reads them, and it leaves mixedFile for its later starts.
const mixedFile = ".weir-bitnami"

var (
	roleKeys = []string{"process.roles", "zookeeper.connect"}
	dirKeys  = []string{"log.dirs", "log.dir", "metadata.log.dir"}
	// synonyms are keys that decide the same thing.
	synonyms = [][]string{
		roleKeys, {"node.id", "broker.id"}, {"log.dirs", "log.dir"},
		{"log.retention.ms", "log.retention.minutes", "log.retention.hours"}, {"log.roll.ms", "log.roll.hours"},
		{"inter.broker.listener.name", "security.inter.broker.protocol"},
	}
	accessKey = lazy.Regexp(`listener|security|sasl|ssl|super\.users|\bacl\b|authorizer|principal|delegation`)
	lossKey   = lazy.Regexp(`retention|cleanup\.policy|unclean|min\.insync|replication\.factor`)
)

// Mixed describes the variables of such a node.
type Mixed struct {
	// Role is the plain variable that gives the role.
	Role string
	// Settings are the KAFKA_CFG_* variables whose keys nothing else sets. Their File is their plain name.
	Settings []config.Setting
}

// FindMixed returns no settings for any other node, or if the input is malformed, which loading it reports.
func FindMixed(in config.Input) Mixed {
	var renamed []string
	given := Read(in.Environ)
	for _, name := range given.matching(bitnamiVariable()) {
		renamed = append(renamed, plainName(name)+"="+given[name])
	}
	file, fileErr := config.ParseSettings(in.Name, in.Text, in.Overrides)
	plain, _, plainErr := config.VariableSettings(slices.DeleteFunc(slices.Clone(in.Environ), isBitnamiSetting))
	bitnami, _, bitnamiErr := config.VariableSettings(renamed)
	plain = slices.DeleteFunc(plain, func(s config.Setting) bool { return config.Trim(s.Value) == "" })
	role := slices.IndexFunc(plain, func(s config.Setting) bool { return slices.Contains(roleKeys, s.Key) })
	if role < 0 || errors.Join(fileErr, plainErr, bitnamiErr) != nil {
		return Mixed{}
	}
	isSet := map[string]bool{}
	for _, s := range slices.Concat(file, plain) {
		isSet[s.Key] = true
		for _, keys := range synonyms {
			for _, key := range keys {
				isSet[key] = isSet[key] || slices.Contains(keys, s.Key)
			}
		}
	}
	return Mixed{plain[role].File, slices.DeleteFunc(bitnami, func(s config.Setting) bool { return isSet[s.Key] })}
}

// WithoutRisks leaves out the settings that may be dangerous leftovers: those about access, if the node is secured
// without them, and those that can cost records, if the plain variables advertise the node, as in other images' files.
func (m Mixed) WithoutRisks(report *config.Report) (kept, dropped Mixed) {
	isSecured := report.Static.Authorizer() ||
		slices.ContainsFunc(report.Node.Listeners, func(l config.Listener) bool { return !isPlaintext(l) })
	_, isAdvertised := report.Static.Raw("advertised.listeners")
	kept.Role, dropped.Role = m.Role, m.Role
	for _, s := range m.Settings {
		if isSecured && accessKey().MatchString(s.Key) || isAdvertised && lossKey().MatchString(s.Key) {
			dropped.Settings = append(dropped.Settings, s)
		} else {
			kept.Settings = append(kept.Settings, s)
		}
	}
	return kept, dropped
}

// Names lists the variables as they are written.
func (m Mixed) Names() string {
	var names []string
	for _, s := range m.Settings {
		names = append(names, bitnamiName(s))
	}
	return strings.Join(names, ",")
}

func bitnamiName(s config.Setting) string {
	return bitnamiPrefix + strings.TrimPrefix(s.File, "KAFKA_")
}

// Rename returns the input with plain names for the settings.
func (m Mixed) Rename(in config.Input) config.Input {
	in.Environ = slices.Clone(in.Environ)
	for _, s := range m.Settings {
		in.Environ = slices.DeleteFunc(in.Environ, func(entry string) bool {
			name, _, _ := strings.Cut(entry, "=")
			return name == s.File || name == bitnamiName(s)
		})
		in.Environ = append(in.Environ, s.File+"="+s.Value)
	}
	return in
}

// Explain adds to a refusal why the settings were not read.
func (m Mixed) Explain(err error) error {
	return fmt.Errorf("%w\nhint: beside %s, the plain KAFKA_* variables must describe a valid node by themselves; "+
		"for Bitnami's rules, rename it to %s", err, m.Role, bitnamiName(config.Setting{File: m.Role}))
}

// Dirs returns the directories that the settings name.
func (m Mixed) Dirs() (dirs []string) {
	for _, s := range m.Settings {
		if !slices.Contains(dirKeys, s.Key) {
			continue
		}
		for dir := range strings.SplitSeq(s.Value, ",") {
			dirs = append(dirs, strings.TrimSpace(dir))
		}
	}
	return dirs
}

// IsMarkedMixed reports whether an earlier start with one of the directories has read the settings.
func IsMarkedMixed(fsys vfs.FS, dirs []string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool {
		_, err := fsys.Stat(path.Join(dir, mixedFile))
		return err == nil
	})
}

// MarkMixed makes later starts with the directories read the settings.
func MarkMixed(fsys vfs.FS, dirs []string) error {
	const text = "While this file exists, the node reads KAFKA_CFG_* variables beside plain KAFKA_* ones.\n"
	for _, dir := range dirs {
		if err := format.MakeDir(fsys, dir); err != nil {
			return err
		}
		if err := vfs.WriteFileAtomic(fsys, path.Join(dir, mixedFile), []byte(text)); err != nil {
			return err
		}
	}
	return nil
}
