package lint

import (
	"go/ast"
	"go/token"
	"path"
	"regexp"
	"slices"
	"strings"

	"weir/internal/common/config"
)

const meaningPackage = "internal/common/base/meaning"

// checkMeanings closes the list in package meaning.
func checkMeanings(t *tree) []Problem {
	files := slices.DeleteFunc(slices.Clone(t.goSrc), func(f *goFile) bool {
		isProduct := strings.HasPrefix(f.pkg, "internal/") || strings.HasPrefix(f.pkg, "cmd/")
		return f.test || !isProduct || f.pkg == meaningPackage
	})
	aliases := map[symbol]bool{}
	for _, f := range files {
		f.collectPrefixAliases(aliases)
	}
	var out []Problem
	for _, f := range files {
		for n := range ast.Preorder(f.ast) {
			out = append(out, f.checkMeaning(n, aliases)...)
		}
	}
	return out
}

func (f *goFile) checkMeaning(n ast.Node, aliases map[symbol]bool) []Problem {
	switch n := n.(type) {
	case *ast.BasicLit:
		if name := strings.Trim(n.Value, "\"`"); isOwnName(name) {
			return f.problem(n.Pos(), "%s is no setting in keys.tsv: take it from %s", name, meaningPackage)
		}
	case *ast.BinaryExpr:
		_, addsLiteral := n.Y.(*ast.BasicLit)
		if left := f.resolve(n.X); n.Op == token.ADD && addsLiteral && (left.isPrefix() || aliases[left]) {
			return f.problem(n.Pos(), "this makes a new key from %s: declare it in %s", left.name, meaningPackage)
		}
	case *ast.CallExpr:
		if f.searchesMessage(n) {
			return f.problem(n.Pos(), "this searches a message: use a typed error, a code, or a text from %s",
				meaningPackage)
		}
	}
	return nil
}

// symbol is a name in a package, which is given by its folder.
type symbol struct{ pkg, name string }

func (s symbol) isPrefix() bool {
	return s.pkg == meaningPackage && (strings.HasSuffix(s.name, "Prefix") || strings.HasSuffix(s.name, "Namespace"))
}

func (f *goFile) resolve(e ast.Expr) symbol {
	if id, ok := e.(*ast.Ident); ok {
		return symbol{f.pkg, id.Name}
	}
	pkg, name := f.callee(e)
	return symbol{strings.TrimPrefix(pkg, module+"/"), name}
}

// collectPrefixAliases adds the constants that give another name to a prefix of package meaning.
func (f *goFile) collectPrefixAliases(aliases map[symbol]bool) {
	if f.imports[path.Base(meaningPackage)] == "" {
		return
	}
	for n := range ast.Preorder(f.ast) {
		spec, ok := n.(*ast.ValueSpec)
		if !ok {
			continue
		}
		for i, value := range spec.Values {
			if f.resolve(value).isPrefix() {
				aliases[f.resolve(spec.Names[i])] = true
			}
		}
	}
}

var ownNameForm = regexp.MustCompile(`^(weir\.[\w.%-]+|__[a-z_]+[a-z])$`)

// otherNames have that form, but are Kafka's or Confluent's, or begin a family of settings.
var otherNames = []string{
	"__admin_client", "__cluster_metadata", "__consumer_offsets", "__key_schema_id", "__remote_log_metadata",
	"__share_group_state", "__transaction_state", "__value_schema_id", "weir.topic.rule.",
}

func isOwnName(text string) bool {
	_, isBrokerKey := config.Lookup(config.ScopeBroker, text)
	_, isTopicKey := config.Lookup(config.ScopeTopic, text)
	return !isBrokerKey && !isTopicKey && ownNameForm.MatchString(text) && !slices.Contains(otherNames, text)
}

// searchesMessage reports whether a call looks for undeclared text in an error or a message. It follows no variables.
func (f *goFile) searchesMessage(call *ast.CallExpr) bool {
	searches := []string{"Contains", "Cut", "CutPrefix", "CutSuffix", "HasPrefix", "HasSuffix", "Index", "LastIndex"}
	pkg, name := f.callee(call.Fun)
	if pkg != "strings" || !slices.Contains(searches, name) || len(call.Args) != 2 {
		return false
	}
	if f.resolve(call.Args[1]).pkg == meaningPackage {
		return false
	}
	messages := []string{"Error", "ErrorMessage", "Message", "Reason", "Title", "Why"}
	for n := range ast.Preorder(call.Args[0]) {
		if field, ok := n.(*ast.SelectorExpr); ok && slices.Contains(messages, field.Sel.Name) {
			return true
		}
	}
	return false
}
