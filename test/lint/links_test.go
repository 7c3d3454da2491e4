package lint

import "testing"

func TestDocLinks(t *testing.T)    { report(t, checkDocLinks) }
func TestDocIndex(t *testing.T)    { report(t, checkDocIndex) }
func TestDocMentions(t *testing.T) { report(t, checkDocMentions) }

func TestBrokenManualIsReported(t *testing.T) {
	files := map[string]string{
		"docs/README.md": "# Index\n[a](a.md#the-acks-setting) [again](a.md#limits-1) [top](#index) [web](https://x#y) [more](more/README.md)\n" +
			"[code](a.md#comment)\n[gone](gone.md)\n",
		"docs/a.md":           "# The `acks` setting\n## Limits\n## Limits\n```\n# comment\n[x](x.md)\n```\n[self](#none)\n",
		"docs/more/README.md": "[b](b.md) [c](../c.md)\n",
		"docs/more/b.md":      "b\n",
		"docs/c.md":           "c\n",
		"internal/a/a.go":     "// Package a is in docs/a.md.\npackage a\n\nconst hint = \"see docs/old.md\"\n",
	}
	broken{"links", files, []string{"docs/README.md:3 #comment", "docs/README.md:4 docs/gone.md", "docs/a.md:8 #none"}}.run(t, checkDocLinks)
	broken{"index", files, []string{"docs/c.md:1 not listed"}}.run(t, checkDocIndex)
	broken{"mentions", files, []string{"internal/a/a.go:4 docs/old.md"}}.run(t, checkDocMentions)
}
