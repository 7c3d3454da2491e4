package proto

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strings"

	"github.com/bufbuild/protocompile/ast"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/proto"
	pb "google.golang.org/protobuf/types/descriptorpb"

	"weir/internal/addon/registry/schema"
)

var errTooDeep = fmt.Errorf("%w: more than %d levels of nesting", schema.ErrLimit, schema.MaxDepth)

// parse takes the text of a .proto file, or a descriptor in base64.
func (u *unit) parse(source schema.Reference) error {
	trimmed := strings.TrimSpace(source.Text)
	if trimmed == "" {
		return errors.New("the schema is empty")
	}
	if data, err := base64.StdEncoding.DecodeString(trimmed); err == nil {
		u.file = new(pb.FileDescriptorProto)
		if err := (proto.UnmarshalOptions{RecursionLimit: schema.MaxDepth}).Unmarshal(data, u.file); err != nil {
			return fmt.Errorf("the schema is neither a .proto file nor a descriptor in base64: %w", err)
		}
		return nil
	}
	u.isText = true
	err := u.parseText(source.Text)
	if err != nil {
		err = u.parseDialect(source.Text, err)
	}
	if located, ok := errors.AsType[reporter.ErrorWithPos](err); ok {
		err = fmt.Errorf("line %d, column %d: %w", located.GetPosition().Line, located.GetPosition().Col, located.Unwrap())
	}
	return err
}

func (u *unit) parseText(text string) error {
	text, err := boundText(text)
	if err != nil {
		return err
	}
	handler := reporter.NewHandler(nil)
	tree, err := parser.Parse(mainPath, strings.NewReader(text), handler)
	if err != nil {
		return err
	}
	if err := ast.Walk(tree, &ast.SimpleVisitor{
		DoVisitMessageNode: func(m *ast.MessageNode) error { return checkFieldNames(tree, m.Decls) },
		DoVisitGroupNode:   func(g *ast.GroupNode) error { return checkFieldNames(tree, g.Decls) },
	}); err != nil {
		return err
	}
	isLater := downgradeEdition(tree)
	// The parser's validation refuses map_entry, which registries write.
	parsed, err := parser.ResultFromAST(tree, false, reporter.NewHandler(reporter.NewReporter(allowEmptyBlock, nil)))
	if err != nil && !errors.Is(err, reporter.ErrInvalidSource) { // which stands for the allowed faults
		return err
	}
	u.file = parsed.FileDescriptorProto()
	if isLater {
		u.file.Edition = pb.Edition_EDITION_2024.Enum()
	}
	for m := range allMessages(u.file) {
		if _, declared := parsed.MessageNode(m).(*ast.MessageNode); !declared {
			u.implicit[m] = true
		}
	}
	return nil
}

// downgradeEdition lets a file of edition 2024 pass the parser, which knows only 2023, and reports whether it is one.
// The parser refuses the keywords that 2024 adds, and the editions encode alike.
func downgradeEdition(tree *ast.FileNode) bool {
	if tree.Edition == nil {
		return false
	}
	literal, isLiteral := tree.Edition.Edition.(*ast.StringLiteralNode)
	if !isLiteral || literal.Val != "2024" {
		return false
	}
	literal.Val = "2023"
	return true
}

// allowEmptyBlock drops the parser's error for a oneof or an extension without fields.
func allowEmptyBlock(err reporter.ErrorWithPos) error {
	text := err.Unwrap().Error()
	if strings.HasSuffix(text, "at least one field") || strings.HasSuffix(text, "at least one extension") {
		return nil
	}
	return err
}

// checkFieldNames refuses duplicates early, because the parser takes cubic time to name the oneofs of equal optional fields.
func checkFieldNames(tree *ast.FileNode, declarations []ast.MessageElement) error {
	seen := map[string]bool{}
	for _, declaration := range declarations {
		if field, ok := declaration.(*ast.FieldNode); ok {
			if seen[field.Name.Val] {
				return reporter.Errorf(tree.NodeInfo(field.Name), "the field %.100s is declared twice", field.Name.Val)
			}
			seen[field.Name.Val] = true
		}
	}
	return nil
}

// boundText refuses deep nesting, and long runs of adjacent strings, which the parser joins in quadratic time.
// It also breaks very long lines, because the parser rescans the line for each reserved name.
func boundText(text string) (string, error) {
	const maxLineBytes, maxStringParts = 1000, 200
	var out strings.Builder
	out.Grow(len(text))
	for depth, lineStart, stringParts := 0, 0, 0; text != ""; {
		token := text[:tokenLength(text)]
		text = text[len(token):]
		out.WriteString(token)
		switch token[0] {
		case '"', '\'':
			if stringParts++; stringParts > maxStringParts {
				return "", fmt.Errorf("%w: a string is written in more than %d parts", schema.ErrLimit, maxStringParts)
			}
		case '{', '[', '<':
			if depth++; depth > schema.MaxDepth {
				return "", errTooDeep
			}
		case '}', ']', '>':
			depth--
		case '\n':
			lineStart = out.Len()
		case ',', ';', ':':
			stringParts = 0
			if out.Len()-lineStart > maxLineBytes {
				out.WriteByte('\n')
				lineStart = out.Len()
			}
		}
	}
	return out.String(), nil
}

// tokenLength returns the length of the comment or string that begins text, or else 1.
func tokenLength(text string) int {
	switch {
	case strings.HasPrefix(text, "//"):
		comment, _, _ := strings.Cut(text, "\n")
		return len(comment)
	case strings.HasPrefix(text, "/*"):
		_, rest, _ := strings.Cut(text[2:], "*/")
		return len(text) - len(rest)
	case text[0] == '"', text[0] == '\'':
		end := 1
		for ; end < len(text) && text[end] != text[0]; end++ {
			if text[end] == '\\' {
				end++
			}
		}
		return min(end+1, len(text))
	}
	return 1
}
