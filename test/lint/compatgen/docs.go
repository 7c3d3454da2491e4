package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"strings"
)

// readDocs returns, for each commented type in a folder, what its comment says is not implemented.
func readDocs(dir string) (map[string]string, error) {
	files, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil {
		return nil, err
	}
	if len(files) == 0 {
		return nil, &fs.PathError{Op: "read", Path: dir, Err: fs.ErrNotExist}
	}
	docs := map[string]string{}
	fset := token.NewFileSet()
	for _, name := range files {
		f, err := parser.ParseFile(fset, name, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		for _, d := range f.Decls {
			g, ok := d.(*ast.GenDecl)
			if !ok || g.Tok != token.TYPE {
				continue
			}
			for _, spec := range g.Specs {
				t := spec.(*ast.TypeSpec)
				if text := t.Doc; text != nil {
					docs[t.Name.Name] = notImplemented(text.Text())
				} else if g.Doc != nil && len(g.Specs) == 1 {
					docs[t.Name.Name] = notImplemented(g.Doc.Text())
				}
			}
		}
	}
	return docs, nil
}

// notImplemented returns the paragraph of a comment that begins with "Not implemented: ", without those words.
func notImplemented(comment string) string {
	for paragraph := range strings.SplitSeq(comment, "\n\n") {
		if rest, ok := strings.CutPrefix(paragraph, "Not implemented: "); ok {
			return strings.Join(strings.Fields(rest), " ")
		}
	}
	return ""
}
