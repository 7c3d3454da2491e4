package lint

import (
	_ "embed"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

//go:embed layers.txt
var layersText string

// layer is one line of layers.txt.
type layer struct {
	number    int
	arrows    []string
	testsOnly []string
}

// parseLayers reads layers.txt. Some folders have one line for all their packages: see family.
func parseLayers(text string) (map[string]layer, error) {
	layers := map[string]layer{}
	for i, line := range strings.Split(text, "\n") {
		line, _, _ = strings.Cut(line, "#")
		if strings.TrimSpace(line) == "" {
			continue
		}
		line, testsOnly, _ := strings.Cut(line, "=>")
		line, arrows, _ := strings.Cut(line, "->")
		f := strings.Fields(line)
		if len(f) != 2 {
			return nil, fmt.Errorf("layers.txt:%d: want: layer package [-> packages] [=> packages]", i+1)
		}
		number, err := strconv.Atoi(f[0])
		if err != nil {
			return nil, fmt.Errorf("layers.txt:%d: layer %q: %w", i+1, f[0], err)
		}
		if _, twice := layers[f[1]]; twice {
			return nil, fmt.Errorf("layers.txt:%d: %s stands twice", i+1, f[1])
		}
		layers[f[1]] = layer{number: number, arrows: strings.Fields(arrows), testsOnly: strings.Fields(testsOnly)}
	}
	return layers, nil
}

// family returns the folder whose line in layers.txt stands for a package that has none of its own.
func family(pkg string) string {
	for _, folder := range []string{"ops/admin", "ops/cli", "ops/console", "ops/tool/internal", "ops/tool"} {
		if pkg == folder || strings.HasPrefix(pkg, folder+"/") {
			return folder
		}
	}
	return pkg
}

// layerOf finds the layer of a package below internal/.
func layerOf(layers map[string]layer, pkg string) (layer, bool) {
	l, ok := layers[pkg]
	if !ok {
		l, ok = layers[family(pkg)]
	}
	return l, ok
}

// checkLayers enforces layers.txt over every import, those of tests included.
func checkLayers(t *tree, layers map[string]layer) []Problem {
	var out []Problem
	for _, f := range t.goSrc {
		from, inside := strings.CutPrefix(f.pkg, "internal/")
		if !inside {
			continue
		}
		l, ok := layerOf(layers, from)
		if !ok {
			out = append(out, f.problem(f.ast.Package,
				"package %s has no line in test/lint/layers.txt; add one with its layer", from)...)
			continue
		}
		for _, spec := range f.ast.Imports {
			to, ours := strings.CutPrefix(strings.Trim(spec.Path.Value, `"`), module+"/internal/")
			if !ours {
				continue
			}
			if why := l.forbids(layers, from, to, f.test); why != "" {
				out = append(out, f.problem(spec.Pos(), "%s", why)...)
			}
		}
	}
	return out
}

func (l layer) forbids(layers map[string]layer, from, to string, test bool) string {
	target, ok := layerOf(layers, to)
	related := family(from) == family(to)
	switch {
	case related && from != to && family(to) == "ops/tool":
		return fmt.Sprintf("%s must not import %s: commands do not import each other; move what they share to "+
			"internal/ops/admin, or to internal/ops/tool/internal if it is flags or output", from, to)
	case related, target.number < l.number && ok, slices.Contains(l.arrows, family(to)),
		test && slices.Contains(l.testsOnly, family(to)):
		return ""
	case !ok:
		return fmt.Sprintf("%s is not in test/lint/layers.txt; add a line with its layer", to)
	case target.number > l.number:
		return fmt.Sprintf("%s (layer %d) must not import %s (layer %d): imports go down; let the upper package "+
			"pass in what is needed, as a value or a small interface declared here", from, l.number, to, target.number)
	}
	return fmt.Sprintf("%s must not import %s of its own layer %d: declare a small interface for what is needed, "+
		"or, when the direction is right for good, add the arrow in test/lint/layers.txt", from, to, l.number)
}

// importRule lists the folders that may import a module, and says why others may not.
type importRule struct{ allowed, why string }

// thirdParty lists the modules that only some folders may import.
func thirdParty() map[string]importRule {
	client := importRule{
		"cmd internal/ops/admin internal/ops/console internal/ops/tool test bench",
		"the server is no client of itself; use the handler or the core behind it",
	}
	codec := importRule{"internal/common/protocol/batch", "codecs are reached through package batch"}
	forTests := importRule{"tests", "it is a test library"}
	return map[string]importRule{
		"github.com/twmb/franz-go/pkg/kgo":  client,
		"github.com/twmb/franz-go/pkg/kadm": client,
		"github.com/golang/snappy":          codec,
		"github.com/pierrec/lz4":            codec,
		"github.com/cockroachdb/datadriven": forTests,
		"github.com/google/go-cmp":          forTests,
		"github.com/spf13/cobra":            {"cmd internal/ops/tool", "flags belong to commands"},
		"gopkg.in/ini.v1": {
			"internal/addon/tier/store/s3",
			"only Amazon's shared files have this format",
		},
		"github.com/prometheus/client_golang": {
			"internal/node/metrics internal/node/broker",
			"packages count in plain atomics in a Stats struct; metrics reads them",
		},
		"github.com/klauspost/compress": {
			"internal/common/protocol/batch internal/node/metrics internal/addon/tier/layout",
			"the codecs of records are reached through package batch",
		},
		"github.com/minio/minio-go/v7": {
			"internal/addon/tier/store/s3 test/harness/seaweed",
			"the client of S3 must stay replaceable",
		},
		"github.com/tidwall/btree": {
			"internal/common/base/sorted",
			"use sorted.Map; every package that can reach a generic tree compiles it again",
		},
	}
}

// checkThirdParty keeps each foreign module where it belongs.
func checkThirdParty(t *tree) []Problem {
	var out []Problem
	for _, f := range t.goSrc {
		for _, spec := range f.ast.Imports {
			p := strings.Trim(spec.Path.Value, `"`)
			for mod, rule := range thirdParty() {
				if p != mod && !strings.HasPrefix(p, mod+"/") || f.test {
					continue
				}
				if !slices.ContainsFunc(strings.Fields(rule.allowed), func(dir string) bool {
					return f.pkg == dir || strings.HasPrefix(f.pkg, dir+"/")
				}) {
					out = append(out, f.problem(spec.Pos(), "%s is only for %s: %s", mod, rule.allowed, rule.why)...)
				}
			}
		}
	}
	return out
}
