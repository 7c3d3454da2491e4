// Package features is the command kafka-features: which versions of its formats and protocols a cluster has agreed on.
package features

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/escape"
	"weir/internal/node/metadata/format"
	"weir/internal/node/metadata/image"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/release"
)

func syntax() *cli.Argparse {
	feature := cli.Flag{Long: "feature", Value: "FEATURE", Help: "name=level, for example metadata.version=33; can be given several times"}
	release := cli.Flag{Long: "release-version", Value: "RELEASE_VERSION", Help: "all features as a new cluster of that release has them: 4.4, or 4.4-IV2"}
	metadata := cli.Flag{Long: "metadata", Value: "METADATA", Help: "the old way to say --feature metadata.version=…, by the name of the release"}
	unsafe := cli.Flag{Long: "unsafe", Help: "also when metadata may be lost"}
	dry := cli.Flag{Long: "dry-run", Help: "only check whether it can be done"}
	required := feature
	required.Required = true
	return &cli.Argparse{
		About: "Shows and changes the features of a cluster: the versions of formats and protocols that all nodes agree on.",
		Refusal: func(why string) string {
			return "Command line error: " + why + ". Type --help for help."
		},
		Flags: []cli.Flag{
			{Long: "command-config", Value: "COMMAND_CONFIG", Help: "a file with settings of the client, for example for TLS and SASL"},
			{Long: "bootstrap-server", Value: "BOOTSTRAP_SERVER", Group: "bootstrap", Help: "brokers to connect to, host:port,…"},
			{Long: "bootstrap-controller", Value: "BOOTSTRAP_CONTROLLER", Group: "bootstrap", Help: "controllers to connect to, host:port,…"},
		},
		Commands: []cli.Sub{
			{Name: "describe", About: "Print the features.", Flags: []cli.Flag{{Long: "node-id", Value: "NODE_ID", Number: true, Help: "the node to query (default: any)"}, cli.OutputFlag}},
			{Name: "upgrade", About: "Raise features, after all nodes run the new release.", Flags: []cli.Flag{metadata, release, feature, dry}},
			{Name: "downgrade", About: "Lower features.", Flags: []cli.Flag{metadata, release, feature, unsafe, dry}},
			{Name: "disable", About: "Lower features to 0.", Flags: []cli.Flag{{Long: "feature", Value: "FEATURE", Help: "the name of a feature; can be given several times"}, unsafe, dry}},
			{Name: "version-mapping", About: "Print the features of a release. Asks no cluster.", Flags: []cli.Flag{release}},
			{Name: "feature-dependencies", About: "Print what a feature needs. Asks no cluster.", Flags: []cli.Flag{required}},
		},
		Examples: []string{
			"--bootstrap-server 127.0.0.1:9092 describe",
			"--bootstrap-server 127.0.0.1:9092 upgrade --release-version 4.4 --dry-run",
		},
	}
}

// Command is kafka-features.
func Command() cli.Command {
	return cli.Command{Name: "features", About: "Show and change the features of a cluster", Syntax: syntax(), Run: run}
}

func run(ctx context.Context, e *cli.Env, args []string) error {
	s := syntax()
	p, err := s.Parse(e, args)
	if err != nil {
		return err
	}
	switch p.Command {
	case "version-mapping":
		return release.VersionMapping(e, p)
	case "feature-dependencies":
		return dependencies(e, p)
	}
	if !p.Has("bootstrap-server") && !p.Has("bootstrap-controller") {
		return s.Refuse(p, "You must specify either --bootstrap-controller or --bootstrap-server.")
	}
	var updates []update
	if p.Command != "describe" {
		if updates, err = wanted(e, p); err != nil {
			return err
		}
	}
	c, err := client.ConnectTo(e, p)
	if err != nil {
		return err
	}
	defer c.Close()
	if p.Command == "describe" {
		return describe(ctx, e, c, p)
	}
	return change(ctx, e, c, p, updates)
}

// shown is a level as it is printed: that of metadata.version by the name of its release.
func shown(name string, level int16) string {
	if r, ok := format.ReleaseOf(level); ok && name == image.FeatureMetadata {
		return r.Name
	}
	return strconv.Itoa(int(level))
}

func describe(ctx context.Context, e *cli.Env, c *client.Client, p *cli.Parsed) error {
	node := client.AnyNode
	if p.Has("node-id") {
		node = p.Number("node-id")
	}
	resp, err := client.SendTo[*kmsg.ApiVersionsResponse](ctx, c, "describeFeatures", node, client.VersionsRequest())
	if err != nil {
		return err
	}
	slices.SortFunc(resp.SupportedFeatures, func(a, b kmsg.ApiVersionsResponseSupportedFeature) int { return strings.Compare(a.Name, b.Name) })
	t := cli.Table{Columns: []string{"feature", "supportedMinVersion", "supportedMaxVersion", "finalizedVersionLevel", "epoch"}}
	var b strings.Builder
	for _, f := range resp.SupportedFeatures {
		var level int16
		if i := slices.IndexFunc(resp.FinalizedFeatures, func(g kmsg.ApiVersionsResponseFinalizedFeature) bool { return g.Name == f.Name }); i >= 0 {
			level = resp.FinalizedFeatures[i].MaxVersionLevel
		}
		lowest, highest, final := shown(f.Name, f.MinVersion), shown(f.Name, f.MaxVersion), shown(f.Name, level)
		t.Add(f.Name, lowest, highest, final, resp.FinalizedFeaturesEpoch)
		fmt.Fprintf(&b, "Feature: %-42sSupportedMinVersion: %-17sSupportedMaxVersion: %-17sFinalizedVersionLevel: %-17sEpoch: %d\n", f.Name, lowest, highest, final, resp.FinalizedFeaturesEpoch)
	}
	if p.Output != "" {
		return e.Show(p.Output, t)
	}
	e.Printf("%s", escape.Lines(b.String()))
	return nil
}

func dependencies(e *cli.Env, p *cli.Parsed) error {
	for _, text := range p.Values("feature") {
		u, err := parse(text)
		if err != nil {
			return err
		}
		if u.name == image.FeatureMetadata {
			r, ok := format.ReleaseOf(u.level)
			if !ok {
				return cli.Failf("No feature:%s with feature level %d", u.name, u.level)
			}
			e.Printf("%s=%d (%s) has no dependencies.\n", u.name, u.level, r.Name)
			continue
		}
		f, ok := format.FeatureNamed(u.name)
		switch {
		case !ok:
			return cli.Failf("Unknown feature: %s", u.name)
		case u.level < 0 || u.level > f.Max():
			return cli.Failf("No feature:%s with feature level %d", u.name, u.level)
		}
		if need, ok := format.ReleaseOf(f.Needs(u.level)); ok {
			e.Printf("%s=%d requires:\n    %s=%d (%s)\n", u.name, u.level, image.FeatureMetadata, need.Level, need.Name)
			continue
		}
		e.Printf("%s=%d has no dependencies.\n", u.name, u.level)
	}
	return nil
}

// update is a feature and the level that it is to have.
type update struct {
	name  string
	level int16
}

func parse(text string) (update, error) {
	name, level, ok := strings.Cut(text, "=")
	if !ok {
		return update{}, cli.Failf("Can't parse feature=level string %s: equals sign not found.", text)
	}
	n, err := strconv.ParseInt(strings.TrimSpace(level), 10, 16)
	if err != nil {
		return update{}, cli.Failf("Can't parse feature=level string %s: unable to parse %s as a short.", text, level)
	}
	return update{strings.TrimSpace(name), int16(n)}, nil
}

// wanted are the levels that the flags ask for, sorted by name.
func wanted(e *cli.Env, p *cli.Parsed) ([]update, error) {
	var out []update
	if p.Has("release-version") {
		if p.Has("metadata") || p.Has("feature") {
			return nil, cli.Failf("Can not specify `release-version` with other feature flags.")
		}
		r, err := format.ParseRelease(p.Value("release-version"), true)
		if err != nil {
			return nil, err
		}
		out = append(out, update{image.FeatureMetadata, r.Level})
		for _, f := range format.Features() {
			out = append(out, update{f.Name, f.Default(r)})
		}
	}
	if p.Has("metadata") {
		e.KafkaOnly().Println(" `metadata` flag is deprecated and may be removed in a future release.")
		r, err := format.ParseRelease(p.Value("metadata"), true)
		if err != nil {
			return nil, err
		}
		out = append(out, update{image.FeatureMetadata, r.Level})
	}
	for _, text := range p.Values("feature") {
		u, err := update{text, 0}, error(nil)
		if p.Command != "disable" {
			u, err = parse(text)
		}
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(out, func(o update) bool { return o.name == u.name }) {
			return nil, cli.Failf("Feature %s was specified more than once.", u.name)
		}
		out = append(out, u)
	}
	if out == nil {
		return nil, cli.Failf("You must specify at least one feature to %s", p.Command)
	}
	slices.SortFunc(out, func(a, b update) int { return strings.Compare(a.name, b.name) })
	return out, nil
}

// Ways to change a feature, as the protocol numbers them.
const (
	upward = iota + 1
	downwardSafely
	downwardAnyway
)

// change asks for all features at once: all are changed or none.
func change(ctx context.Context, e *cli.Env, c *client.Client, p *cli.Parsed, updates []update) error {
	how := int8(upward)
	switch {
	case p.Command != "upgrade" && p.Has("unsafe"):
		how = downwardAnyway
	case p.Command != "upgrade":
		how = downwardSafely
	}
	req := kmsg.NewPtrUpdateFeaturesRequest()
	req.TimeoutMillis, req.ValidateOnly = c.TimeoutMs(), p.Has("dry-run")
	for _, u := range updates {
		one := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
		one.Feature, one.MaxVersionLevel, one.UpgradeType, one.AllowDowngrade = u.name, u.level, how, how != upward
		req.FeatureUpdates = append(req.FeatureUpdates, one)
	}
	resp, _, err := client.Exchange[*kmsg.UpdateFeaturesResponse](ctx, c, "updateFeatures", client.Routed, req)
	if err != nil {
		return err
	}
	failures := 0
	for _, u := range updates {
		err := client.Refused(resp.ErrorCode, resp.ErrorMessage)
		for _, r := range resp.Results {
			if r.Feature == u.name {
				err = errors.Join(err, client.Refused(r.ErrorCode, r.ErrorMessage))
			}
		}
		if err != nil {
			failures++
		}
		e.Println(told(p, u, err))
	}
	if failures > 0 {
		return cli.Failf("%d out of %d operation(s) failed.", failures, len(updates))
	}
	return nil
}

// told is the line about one feature.
func told(p *cli.Parsed, u update, err error) string {
	to := fmt.Sprintf(" to %d", u.level)
	if p.Command == "disable" {
		to = ""
	}
	done := p.Command + "d" // upgraded, disabled
	switch {
	case err != nil && p.Has("dry-run"):
		return fmt.Sprintf("Can not %s %s%s. %v", p.Command, u.name, to, err)
	case err != nil:
		return fmt.Sprintf("Could not %s %s%s. %v", p.Command, u.name, to, err)
	case p.Has("dry-run"):
		return fmt.Sprintf("%s can be %s%s.", u.name, done, to)
	}
	return fmt.Sprintf("%s was %s%s.", u.name, done, to)
}
