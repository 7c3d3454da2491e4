package lint

import "testing"

func TestLogKeys(t *testing.T) { report(t, checkLogKeys) }

func TestLogKeysRule(t *testing.T) {
	const file = "internal/node/broker/a.go"
	src := func(body string) string { return "package x\nimport \"log/slog\"\nfunc f() { " + body + " }\n" }
	for _, b := range []broken{
		{"a key", one(file, src(`l.Info("a message", "a", 1, "log end", 2)`)), []string{file + `:3 "log end" has a space`}},
		{"with a level", one(file, src(`l.Log(ctx, level, "a message", "log end", 2)`)), []string{file + `:3 "log end" has a space`}},
		{"collected", one(file, src(`attrs = append(attrs, "log end", 2)`)), []string{file + `:3 "log end" has a space`}},
		{"an attribute", one(file, src(`slog.Int("log end", 2)`)), []string{file + `:3 "log end" has a space`}},
		{"a value", one(file, src(`l.Warn("a message", "hint", "do this")`)), nil},
		{"a format", one(file, src(`l.warn("%s or %s", "one thing", "another thing")`)), nil},
	} {
		b.run(t, checkLogKeys)
	}
}
