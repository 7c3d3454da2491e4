package main

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// addTools adds the subcommands and flags of Kafka's tools, and those of them that Weir's help has too. Kafka is asked only
// about tools that Weir has, because another class may ignore --help and do its work. It may answer for a part of them.
func addTools(kafka, weir facts, describe func(tools []string) (*release, error), help func(words []string) (string, error)) error {
	for {
		var pending []string
		for _, name := range slices.Sorted(maps.Keys(kafka)) {
			tool, isTool := strings.CutPrefix(name, "tool ")
			if _, done := weir[name+" --help"]; done || !isTool || strings.Contains(tool, " --") {
				continue
			}
			text, err := help(strings.Fields(tool))
			if err != nil {
				return fmt.Errorf("the help of %s: %w", tool, err)
			}
			if strings.Contains(text, "Could not find or load main class") || strings.Contains(text, "invalid choice") {
				continue
			}
			weir[name] = ""
			if _, described := kafka[name+" --help"]; described {
				addFlags(kafka, weir, name, text)
			} else {
				pending = append(pending, tool)
			}
		}
		if len(pending) == 0 {
			return nil
		}
		more, err := describe(pending)
		if err != nil {
			return err
		}
		maps.Copy(kafka, more.facts)
		if _, described := kafka["tool "+pending[0]+" --help"]; !described {
			return fmt.Errorf("%s does not describe %s", describer, pending[0])
		}
	}
}

func addFlags(kafka, weir facts, tool, help string) {
	for _, flag := range regexp.MustCompile(`--\w[\w.-]*\w`).FindAllString(help+" --help", -1) {
		if _, theirs := kafka[tool+" "+flag]; theirs {
			weir[tool+" "+flag] = ""
		}
	}
}
