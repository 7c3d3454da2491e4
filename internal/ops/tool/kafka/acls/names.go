package acls

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin"
	"weir/internal/ops/cli"
)

// operation reads a value of --operation; 0 is one that there is not, which no resource knows.
func operation(text string) kmsg.ACLOperation {
	plain := strings.ToUpper(strings.ReplaceAll(strings.TrimSpace(text), "_", ""))
	i := slices.IndexFunc(admin.ACLOperations, func(o string) bool { return strings.ReplaceAll(o, "_", "") == plain })
	return kmsg.ACLOperation(max(i, 0))
}

// patternType reads --resource-pattern-type; what is added needs a definite one.
func patternType(g *cli.Given) (kmsg.ACLResourcePatternType, error) {
	text := g.Value("resource-pattern-type")
	if text == "" {
		return kmsg.ACLResourcePatternTypeLiteral, nil
	}
	i := slices.Index(admin.ACLPatternTypes, strings.ToUpper(text))
	if i < 1 {
		return 0, fmt.Errorf("Cannot parse argument '%s' of option resource-pattern-type", text)
	}
	if t := kmsg.ACLResourcePatternType(i); !g.Has("add") || t > kmsg.ACLResourcePatternTypeMatch {
		return t, nil
	}
	return 0, cli.Misusef("A '--resource-pattern-type' value of '%s' is not valid when adding acls.", admin.ACLPatternTypes[i])
}

func operationName(o kmsg.ACLOperation) string { return admin.ACLName(admin.ACLOperations, int(o)) }
