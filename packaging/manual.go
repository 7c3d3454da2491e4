package main

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
)

// addManual adds the manual and the files that it links to, laid out as in the repository.
func (r *release) addManual(files tree, dir string) error {
	manual := tree{}
	readme, err := os.ReadFile(filepath.Join(r.root, "packaging", "installed.md"))
	manual["README.md"] = file(bytes.ReplaceAll(readme, []byte("](../"), []byte("](")))
	err = errors.Join(err,
		r.addSources(manual, ".", "README.zh-CN.md", "LICENSE", "NOTICE", "docs", "monitoring"),
		r.addSources(manual, ".", "CHANGELOG.md", "SECURITY.md"),
		r.addSources(manual, "bench", "bench/README.md", "bench/RESULTS.md"),
		r.addSources(manual, "packaging", "packaging/config", "packaging/systemd", "packaging/compose", "packaging/helm"),
	)
	present := manual.withParents()
	for name, e := range manual {
		if path.Ext(name) == ".md" {
			e.data = unlinkSources(e.data, path.Dir(name), present)
		}
		files[path.Join(dir, name)] = e
	}
	return err
}

var relativeLink = regexp.MustCompile(`\[([^][]*)]\(([^():#\s]+)(#[^()\s]*)?\)`)

// unlinkSources replaces each link to a file that is not shipped with the file's path in the source code.
func unlinkSources(page []byte, dir string, present tree) []byte {
	return relativeLink.ReplaceAllFunc(page, func(link []byte) []byte {
		parts := relativeLink.FindSubmatch(link)
		text, target := string(parts[1]), path.Join(dir, string(parts[2]))
		if _, ok := present[target]; ok {
			return link
		}
		if strings.Trim(text, "`") == target {
			return fmt.Appendf(nil, "`%s` in the source code", target)
		}
		return fmt.Appendf(nil, "%s (`%s` in the source code)", text, target)
	})
}

// addCompletions adds the completion scripts below share. Distributions differ in where zsh looks for them.
func (r *release) addCompletions(files tree, share, zshDir string) error {
	for shell, name := range map[string]string{
		"bash": "bash-completion/completions/weir", "zsh": "zsh/" + zshDir + "/_weir", "fish": "fish/vendor_completions.d/weir.fish",
	} {
		script, err := output(r.work, nil, r.hostBinary, "completion", shell)
		if err != nil {
			return err
		}
		files[path.Join(share, name)] = file([]byte(script + "\n"))
	}
	return nil
}

// addManPages adds the man pages below share. Packages hold them compressed.
func (r *release) addManPages(files tree, share string, compress bool) error {
	dir := filepath.Join(r.work, "man")
	if _, err := output(r.work, nil, r.hostBinary, "man-pages", dir); err != nil {
		return err
	}
	pages, err := os.ReadDir(dir)
	for _, page := range pages {
		text, err := os.ReadFile(filepath.Join(dir, page.Name()))
		if err != nil {
			return err
		}
		name := path.Join(share, "man/man1", page.Name())
		if !compress {
			files[name] = file(text)
			continue
		}
		var compressed bytes.Buffer
		w := gzip.NewWriter(&compressed)
		_, err = w.Write(text)
		if err := errors.Join(err, w.Close()); err != nil {
			return err
		}
		files[name+".gz"] = file(compressed.Bytes())
	}
	return err
}
