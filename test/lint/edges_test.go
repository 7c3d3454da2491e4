package lint

import (
	"slices"
	"strings"
	"testing"
)

func TestEdges(t *testing.T) { report(t, checkEdges) }

func importing(pkg string) string { return "package x\nimport _ \"weir/internal/" + pkg + "\"\n" }

func TestEdgeRule(t *testing.T) {
	const (
		core   = "common/b node/b node/brokerage "
		addons = core + "addon/b "
		server = addons + "node/broker node/broker/b "
		all    = server + "ops/b"
	)
	for file, allowed := range map[string]string{
		"internal/common/a/a.go":       "common/b",
		"internal/node/a/a.go":         core,
		"internal/node/brokerage/a.go": core,
		"internal/addon/a/a.go":        addons,
		"internal/node/broker/a.go":    server,
		"internal/node/broker/a/a.go":  server,
		"internal/ops/a/a.go":          all,
		"internal/node/a/a_test.go":    all,
		"cmd/weir/a.go":                all,
	} {
		for to := range strings.FieldsSeq(all) {
			b := broken{name: file + " imports " + to, files: one(file, importing(to))}
			if !slices.Contains(strings.Fields(allowed), to) {
				b.want = []string{file + ":2 must not import " + to}
			}
			b.run(t, checkEdges)
		}
	}
	fifth := broken{
		name: "a fifth folder", files: one("internal/extra/a.go", importing("addon/b")),
		want: []string{"internal/extra/a.go:1 must be in common, node, addon or ops"},
	}
	fifth.run(t, checkEdges)
}
