// Package storage is the command kafka-storage: it formats log directories and tells about them.
//
//	weir storage format -c server.properties -t CLUSTER_ID [--standalone …]
//	weir storage info -c server.properties
//	weir storage random-uuid
//	weir storage version-mapping [-r RELEASE]
//	weir storage feature-dependencies -f FEATURE=LEVEL
//
// Flags, output and exit codes are those of Apache Kafka 4.4.0, with two differences: format finalizes only the features
// that Weir serves (see storage/format; --feature asks for others), and where Kafka ends with a stack trace this prints
// its message alone.
package storage

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strconv"
	"strings"
	"time"

	"weir/internal/common/base/rng"
	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/format"
	"weir/internal/node/metadata/image"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/release"
)

// machine is what the tool works on.
type machine struct {
	fs    vfs.FS
	now   func() time.Time
	rand  io.Reader
	check Check
}

// Check returns why a node would not serve with a configuration file, once it is formatted with these users.
type Check func(name string, text []byte, scram []records.UserScramCredentialRecord) []error

// job is one call of the tool.
type job struct {
	machine
	*cli.Env
	*cli.Parsed
	text   []byte // of the configuration file, which may be a pipe
	static *config.Static
}

func syntax() *cli.Argparse {
	conf := cli.Flag{Long: "config", Short: "c", Value: "CONFIG", Required: true, Help: "the configuration file of the node"}
	latest := format.LatestStable().Name
	release := cli.Flag{Long: "release-version", Short: "r", Value: "RELEASE_VERSION",
		Help: "the release whose features are meant, from 3.3-IV3 on; " + latest + " when not given"}
	const quorum = "quorum"
	return &cli.Argparse{
		About: "Formats or describes the log directories of a node.",
		Commands: []cli.Sub{
			{Name: "info", About: "Describe the log directories of this node.", Flags: []cli.Flag{conf}},
			{Name: "format", About: "Format the log directories of this node.", Flags: []cli.Flag{
				conf,
				{Long: "cluster-id", Short: "t", Value: "CLUSTER_ID", Required: true, Help: "the id of the cluster; random-uuid makes one"},
				{Long: "add-scram", Short: "S", Value: "ADD_SCRAM", Help: "a SCRAM credential to start the cluster with, for example SCRAM-SHA-256=[name=alice,password=alice-secret]; may be repeated"},
				{Long: "ignore-formatted", Short: "g", Help: "skip directories that are already formatted"},
				release,
				{Long: "feature", Short: "f", Value: "FEATURE", Help: "a feature level to start the cluster with, for example kraft.version=1; may be repeated"},
				{Long: "standalone", Short: "s", Group: quorum, Help: "the cluster begins with this controller alone, and voters can be added later; controller.quorum.voters must not be set"},
				{Long: "no-initial-controllers", Short: "N", Group: quorum, Help: "this node joins a quorum whose voters can change"},
				{Long: "initial-controllers", Short: "I", Value: "INITIAL_CONTROLLERS", Group: quorum, Help: "the cluster begins with these controllers: id@host:port:directory-id,… the same on every node"},
			}},
			{Name: "version-mapping", About: "List the feature levels that go with a release.", Flags: []cli.Flag{release}},
			{Name: "feature-dependencies", About: "List what feature levels depend on.", Flags: []cli.Flag{
				{Long: "feature", Short: "f", Value: "FEATURE", Required: true, Help: "a feature level, for example metadata.version=5; may be repeated"},
			}},
			{Name: "random-uuid", About: "Print a random id, for a cluster or a directory."},
		},
		Examples: []string{
			"random-uuid",
			"format --config server.properties --cluster-id 4L6g3nShT-eMCtK--X86sw --standalone",
			"info --config server.properties",
		},
	}
}

// Command is kafka-storage on this machine.
func Command(check Check) cli.Command {
	return machine{vfs.OS(), time.Now, rng.System(), check}.command()
}

func (m machine) command() cli.Command {
	return cli.NewCommand("storage", "Format or describe log directories", syntax, m.run)
}

func (m machine) run(_ context.Context, e *cli.Env, p *cli.Parsed) error {
	j := &job{machine: m, Env: e, Parsed: p}
	switch p.Command {
	case "info":
		return j.info()
	case "format":
		return j.format()
	case "version-mapping":
		return release.VersionMapping(e, p)
	case "feature-dependencies":
		return j.featureDependencies()
	}
	e.Println(uuid.Random(m.rand))
	return nil
}

// node reads and checks the configuration file.
func (j *job) node() (*config.Node, error) {
	name := j.Value("config")
	text, err := vfs.ReadFile(j.fs, name)
	if err != nil {
		return nil, err
	}
	j.text = text
	static, warnings, err := client.Host().LoadOffline(name, text)
	if err != nil {
		return nil, err
	}
	for _, w := range warnings {
		if w.Key == "log.dirs" || w.Key == "log.dir" || w.Key == "metadata.log.dir" { // the start reports the other keys
			j.Hint("%s", w)
		}
	}
	j.static = static
	node, err := static.Node()
	if err == nil {
		format.LocateMetadata(j.fs, static, node)
	}
	return node, err
}

func (j *job) format() error {
	node, err := j.node()
	if err != nil {
		return err
	}
	if err := format.RefuseDefaultDir(j.fs, j.static, node); err != nil {
		return err
	}
	o := format.Options{
		FS: j.fs, NowMs: j.now().UnixMilli(), Rand: j.rand, ClusterID: j.Value("cluster-id"), NodeID: node.NodeID,
		LogDirs: node.LogDirs, MetadataDir: node.MetadataDir, IgnoreFormatted: j.Has("ignore-formatted"),
		Print:        func(line string) { fmt.Fprintln(j.Stdout, line) },
		PrintRecords: func(line string) { fmt.Fprintln(j.KafkaOnly().Stdout, line) },
		Warn:         func(line string) { fmt.Fprintln(j.Stderr, line) },
	}
	if j.Has("release-version") {
		r, err := format.ParseRelease(j.Value("release-version"), false)
		if err != nil {
			return err
		}
		o.Release = &r
	}
	if o.Features, err = parseFeatures(j.Values("feature")); err != nil {
		return err
	}
	for _, s := range j.Values("add-scram") {
		r, err := format.ParseScram(s, j.rand)
		if err != nil {
			return err
		}
		o.Scram = append(o.Scram, r)
	}
	choice := format.Choice{Standalone: j.Has("standalone"), None: j.Has("no-initial-controllers")}
	if j.Has("initial-controllers") {
		if choice.Initial, err = format.ParseInitialControllers(j.Value("initial-controllers")); err != nil {
			return err
		}
	}
	if o.Quorum, err = format.QuorumFor(node, choice); err != nil {
		return err
	}
	// These do not stop the formatting: key stores may be mounted later, and the start may have overrides.
	for _, problem := range j.check(j.Value("config"), j.text, o.Scram) {
		for line := range strings.SplitSeq(problem.Error(), "\n") {
			j.Hint("fix before the start: %s", line)
		}
	}
	err = format.Format(o)
	if errors.Is(err, fs.ErrPermission) {
		j.suggestOwner(node)
	}
	return err
}

// suggestOwner does not name the current user, who may have forgotten sudo.
func (j *job) suggestOwner(node *config.Node) {
	dirs := []string{cli.Quote(node.MetadataDir)}
	for _, dir := range node.LogDirs {
		if dir != node.MetadataDir {
			dirs = append(dirs, cli.Quote(dir))
		}
	}
	j.Hint("format as the user who runs the node and owns its directories; to give them to the user weir: "+
		"sudo install -d -m 750 -o weir -g weir %s", strings.Join(dirs, " "))
}

// parseFeatures reads NAME=LEVEL arguments; the last one of a name counts.
func parseFeatures(args []string) (map[string]int16, error) {
	out := map[string]int16{}
	for _, a := range args {
		name, text, ok := strings.Cut(a, "=")
		if !ok {
			return nil, format.Refusal(fmt.Sprintf("Can't parse feature=level string %s: equals sign not found.", a))
		}
		level, err := strconv.ParseInt(text, 10, 16)
		if err != nil {
			return nil, format.Refusal(fmt.Sprintf("Can't parse feature=level string %s: unable to parse %s as a short.", a, text))
		}
		out[name] = int16(level)
	}
	return out, nil
}

func (j *job) featureDependencies() error {
	for _, a := range j.Values("feature") {
		name, text, ok := strings.Cut(a, "=")
		if !ok {
			return format.Refusal(fmt.Sprintf("Invalid feature format: %s. Expected format: 'feature=version' (e.g. 'group.version=1')", a))
		}
		n, err := strconv.ParseInt(text, 10, 16)
		if err != nil {
			return format.Refusal(fmt.Sprintf("Invalid version format: %s for feature %s", text, name))
		}
		level := int16(n)
		if name == image.FeatureMetadata {
			r, ok := format.ReleaseOf(level)
			if !ok {
				return format.Refusal(fmt.Sprintf("Unknown metadata.version %d", level))
			}
			j.Printf("%s=%d (%s) has no dependencies.\n", name, level, r.Name)
			continue
		}
		f, ok := format.FeatureNamed(name)
		switch {
		case !ok:
			return format.Refusal("Unknown feature: " + name)
		case level < 0 || level > f.Max():
			return format.Refusal(fmt.Sprintf("Feature level %d is not supported for feature %s", level, name))
		case f.Needs(level) == 0:
			j.Printf("%s has no dependencies.\n", a)
		default:
			r, _ := format.ReleaseOf(f.Needs(level))
			j.Printf("%s requires:\n    %s=%d (%s)\n", a, image.FeatureMetadata, r.Level, r.Name)
		}
	}
	return nil
}
