package configs

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// setting is one of --add-config.
type setting struct{ name, value string }

// additions reads name=value,name=[value,value].
func additions(text string, given bool) ([]setting, error) {
	if !given {
		return nil, nil
	}
	var out []setting
	for i, part := range outside(text, ',') {
		sides := outside(part, '=')
		if len(sides) != 2 {
			if cli.HasSecret(text) {
				part = fmt.Sprintf("number %d", i+1)
			}
			return nil, &cli.Failure{
				Text: `Invalid entity config: all configs to be added must be in the format "key=val" or  "key=[val1,val2]" to group values which contain commas.`,
				Hint: "this part is not: " + part, Code: 1,
			}
		}
		value := strings.NewReplacer("[", "", "]", "").Replace(strings.TrimSpace(sides[1]))
		out = set(out, strings.TrimSpace(sides[0]), value)
	}
	return out, nil
}

// outside splits at a character, but not between square brackets.
func outside(text string, at byte) []string {
	var out []string
	start, depth := 0, 0
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '[':
			depth++
		case ']':
			depth = max(depth-1, 0)
		case at:
			if depth == 0 {
				out, start = append(out, text[start:i]), i+1
			}
		}
	}
	return append(out, text[start:])
}

// set lets the last value of a name count.
func set(list []setting, name, value string) []setting {
	if i := slices.IndexFunc(list, func(s setting) bool { return s.name == name }); i >= 0 {
		list[i].value = value
		return list
	}
	return append(list, setting{name, value})
}

func fileAdditions(path string) ([]setting, error) {
	entries, err := client.ReadProperties(path)
	if errors.As(err, new(*fs.PathError)) {
		return nil, &cli.Failure{Text: path, Hint: err.Error(), Code: 1}
	}
	if err != nil {
		return nil, err
	}
	var out []setting
	for _, name := range slices.Sorted(maps.Keys(entries)) {
		out = append(out, setting{name, entries[name]})
	}
	return out, nil
}

func deletions(given []string) []string {
	var out []string
	for _, list := range given {
		for _, name := range cli.Items(list) {
			out = append(out, strings.TrimSpace(name))
		}
	}
	return out
}
