package lint

import "testing"

func TestSettings(t *testing.T) {
	layers := theLayers(t)
	report(t, func(tr *tree) []Problem { return checkSettings(tr, layers) })
}

func TestSettingsRule(t *testing.T) {
	layers := theLayers(t)
	src := func(body string) string {
		return "package x\nimport \"weir/internal/common/config\"\nimport \"log/slog\"\nfunc f() { " + body + " }\n"
	}
	const wiring, core = "internal/node/broker/a.go", "internal/node/coordinator/txn/a.go"
	const controller = "internal/node/metadata/controller/a.go"
	for _, b := range []broken{
		{"a lookup", one(wiring, src(`s.Int("num.partitions")`)), []string{wiring + ":4 Int looks up a key"}},
		{"by a constant", one(wiring, src(`b.eff().Long(key)`)), []string{wiring + ":4 Long looks up a key"}},
		{"by a helper", one(wiring, src(`read(s, "num.partitions")`)), []string{wiring + ":4 num.partitions is a key"}},
		{"no lookup", one(wiring, src(`log("num.partitions is 0", "listeners", a.String(), slog.Int(x))`)), nil},
		{"in a test", one("internal/node/broker/a_test.go", src(`s.Int("num.partitions")`)), nil},
		{"in a runtime", one("internal/node/coordinator/txnruntime/a.go", src(`s.Int("num.partitions")`)), nil},
		{"a core", one(core, src("")), []string{core + ":2 must not import config"}},
		{"the controller validates", one(controller, src("config.InvalidTopicName(n)")), nil},
		{"but reads no settings", one(controller, src("var s *config.Static")), []string{controller + ":4 config.Static"}},
	} {
		b.run(t, func(tr *tree) []Problem { return checkSettings(tr, layers) })
	}
}
