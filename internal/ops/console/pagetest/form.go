package pagetest

import (
	"html"
	"regexp"
	"strings"
)

// Submit posts a page's form as a browser would, after changing some fields, which are name and value pairs.
// It knows text fields, hidden fields and drop-down lists.
func (c *Console) Submit(page, action string, changes ...string) string {
	c.t.Helper()
	at := strings.Index(page, `action="`+action+`"`) // or a button's formaction
	if at < 0 {
		c.t.Fatalf("no form posts to %s in: %s", action, page)
	}
	form := page[strings.LastIndex(page[:at], "<form"):]
	form, _, _ = strings.Cut(form, "</form>")
	var pairs []string
	for _, pattern := range []string{
		`<input[^>]* name="([^"]*)"[^>]* value="([^"]*)"`,
		`<textarea name="([^"]*)"[^>]*>\n([^<]*)`,
		`<select name="([^"]*)"[^>]*>(?:<option[^<]*</option>)*<option value="([^"]*)" selected`,
	} {
		for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(form, -1) {
			pairs = append(pairs, match[1], html.UnescapeString(match[2]))
		}
	}
	pairs = append(pairs, changes...)
	lineBreaks := strings.NewReplacer("\r\n", "\r\n", "\n", "\r\n")
	for i, text := range pairs {
		pairs[i] = lineBreaks.Replace(text)
	}
	return c.Post(action, pairs...)
}

// ExpectNone fails the test if the body holds one of the texts.
func (c *Console) ExpectNone(body string, texts ...string) {
	c.t.Helper()
	for _, text := range texts {
		if strings.Contains(html.UnescapeString(body), text) {
			c.t.Fatalf("%q is in: %s", text, body)
		}
	}
}
