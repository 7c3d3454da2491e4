package doctor

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weir/internal/base/notice"
)

const causesPage = "../../../docs/reference/causes.md"

// row holds the quoted texts of the log's and the doctor's column in a row of the page.
type row struct{ lines, titles []string }

func readRows(t *testing.T) (rows []row) {
	t.Helper()
	page, err := os.ReadFile(causesPage)
	if err != nil {
		t.Fatal(err)
	}
	quoted := func(cell string) (texts []string) {
		for i, text := range strings.Split(cell, "`") {
			if i%2 == 1 {
				texts = append(texts, text)
			}
		}
		return texts
	}
	for line := range strings.Lines(string(page)) {
		if cells := strings.Split(line, "|"); len(cells) == 6 {
			rows = append(rows, row{quoted(cells[2]), quoted(cells[3])})
		}
	}
	return rows
}

// names reports whether a row quotes a title. An ellipsis stands for any text.
func (r row) names(title string) bool {
	return slices.ContainsFunc(r.titles, func(pattern string) bool { return fits(pattern, title) })
}

func fits(pattern, title string) bool {
	return regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(pattern), "…", ".+") + "$").MatchString(title)
}

func TestPageOfCausesAgreesWithTheFindings(t *testing.T) {
	rows := readRows(t)
	var titles []string
	for _, kind := range notice.Kinds() {
		title := findingFor(t, kind).Title
		titles = append(titles, title)
		if !slices.ContainsFunc(rows, func(r row) bool { return r.names(title) && slices.Contains(r.lines, kind.Message()) }) {
			t.Errorf("%s has no row with the line %q and the finding %q", causesPage, kind.Message(), title)
		}
	}
	for _, x := range slices.Concat(groupCauses, dataCauses, nodeCauses, settingCauses, tierCauses, mirrorCauses, registryCauses, consequences) {
		titles = append(titles, x.title)
		if !slices.ContainsFunc(rows, func(r row) bool { return r.names(x.title) }) {
			t.Errorf("%s has no row with the finding %q", causesPage, x.title)
		}
	}
	for _, r := range rows {
		for _, pattern := range r.titles {
			if !slices.ContainsFunc(titles, func(title string) bool { return fits(pattern, title) }) {
				t.Errorf("%s quotes %q, which no tested finding says", causesPage, pattern)
			}
		}
	}
}

func TestPageOfCausesQuotesLinesThatANodeLogs(t *testing.T) {
	var source strings.Builder
	err := filepath.WalkDir("../..", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && slices.Contains([]string{"admin", "console", "tool", "sim"}, d.Name()):
			return fs.SkipDir
		case strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go"):
			text, err := os.ReadFile(path)
			source.Write(text)
			return err
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range readRows(t) {
		for _, line := range r.lines {
			if !strings.Contains(source.String(), line) {
				t.Errorf("%s quotes %q, which no node logs", causesPage, line)
			}
		}
	}
}
