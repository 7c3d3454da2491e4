package cli

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
	"unicode"

	"weir/internal/common/base/spelling"
	"weir/internal/common/base/textfile"
)

// Suggest returns "; did you mean X?" for the closest of the known names, or "" if none is close.
func Suggest(name string, known []string) string {
	name = strings.ToLower(strings.NewReplacer("_", ".", "-", ".", " ", ".").Replace(strings.TrimSpace(textfile.Plain(name))))
	for edits := range min(3, len(name)/2) {
		for _, k := range known {
			if spelling.IsWithin(name, strings.NewReplacer("_", ".", "-", ".").Replace(k), edits) {
				return "; did you mean " + k + "?"
			}
		}
	}
	for _, k := range known {
		if strings.Contains(name, ".") && (strings.HasPrefix(k, name+".") || strings.HasSuffix(k, "."+name)) {
			return "; did you mean " + k + "?"
		}
	}
	return ""
}

// mayHoldSecret reports whether a word sets a secret or is a flag whose value is one.
func mayHoldSecret(word string) bool {
	return HasSecret(word) || strings.HasPrefix(word, "-") && (strings.Contains(word, "hmac") || HasSecret(word+"="))
}

// checkPasted stops a line that changes something if a flag on it would go unnoticed. Other stray words, and characters that
// are taken literally, get a hint.
func (j *Jopt) checkPasted(e *Env, g *Given, line []string) error {
	missed := j.findMissedFlag(g)
	if missed != "" && g.Changes {
		return &Failure{Text: "A word looks like a flag but is not read as one; nothing was changed", Hint: missed, Code: 1}
	}
	if len(g.Args) > 0 && !j.TakesArgs {
		j.hintStray(e, g, line, missed)
	}
	for _, o := range j.Options {
		hintLookalike(e, o.Name, g.values[o.Name])
	}
	return nil
}

// findMissedFlag describes the first flag that is hidden in a stray word or in a value, or returns "". It repeats only the names
// of known flags, because the text may be part of a secret.
func (j *Jopt) findMissedFlag(g *Given) string {
	for _, word := range g.Args {
		name, dashed := flagName(word)
		o, known := j.find(name)
		switch found := textfile.Lookalike(word); {
		case known && dashed && found != "":
			return "it has " + found + "; did you mean --" + o.Name + "?"
		case j.TakesArgs:
		case known && dashed:
			return "it has a space, quotes or -- before it; did you mean --" + o.Name + "?"
		case known && strings.Contains(name, "-"): // a single word may be the rest of an unquoted value
			return "it has no dashes before it; did you mean --" + o.Name + "?"
		case dashed && found != "" && name != "" && unicode.IsLetter(rune(name[0])):
			return "it has " + found + "; type the flag again with ASCII characters"
		}
		if missed := j.findJoinedFlag(word); missed != "" {
			return missed
		}
	}
	for _, o := range j.Options {
		for _, value := range g.values[o.Name] {
			if missed := j.findJoinedFlag(value); missed != "" {
				return missed
			}
		}
	}
	return ""
}

// findJoinedFlag describes a known flag that follows a non-ASCII space, at which the shell does not split words.
func (j *Jopt) findJoinedFlag(word string) string {
	for i, r := range word {
		if r <= unicode.MaxASCII || !unicode.Is(unicode.Zs, r) {
			continue
		}
		const longestFlag = 64
		name, dashed := flagName(word[i:min(len(word), i+longestFlag)])
		if o, known := j.find(name); known && dashed {
			return textfile.Lookalike(string(r)) + " joins --" + o.Name + " to the word before it; type the space again"
		}
	}
	return ""
}

// hintStray names the words that belong to no flag. The shell splits an unquoted secret into such words, so they are not
// shown if the line has one.
func (j *Jopt) hintStray(e *Env, g *Given, line []string, missed string) {
	advice := cmp.Or(missed, "each word needs a flag before it, and a value with spaces needs quotes")
	if slices.ContainsFunc(line, mayHoldSecret) {
		e.Hint("ignored: words that belong to no flag (not shown, since the command has a secret); %s", advice)
		return
	}
	words := make([]string, len(g.Args))
	for i, word := range g.Args {
		words[i] = Quote(word)
	}
	bare, isFlagName := j.find(g.Args[0])
	_, hasTopicFlag := j.find("topic")
	_, hasGroupFlag := j.find("group")
	switch found := textfile.Lookalike(strings.Join(g.Args, " ")); {
	case missed != "":
	case found != "":
		advice = "it has " + found + "; " + advice
	case isFlagName && len(words) == 1:
		advice = "did you mean --" + bare.Name + "?"
	case len(words) == 1 && hasTopicFlag && !hasGroupFlag && !g.Has("topic"):
		advice = "did you mean --topic " + words[0] + "? Without that flag the command is not limited to this topic"
	}
	e.Hint("ignored: %s; %s", strings.Join(words, " "), advice)
}

// flagName returns the first name in a word, without the quotes, spaces and dashes of any kind around it, and whether it has
// dashes before it.
func flagName(word string) (name string, dashed bool) {
	plain := strings.TrimLeft(textfile.Plain(word), " \t\r\n\"'`")
	name = strings.TrimLeft(plain, "- ")
	if end := strings.IndexAny(name, "= \t\r\n\"'`"); end >= 0 {
		name = name[:end]
	}
	return name, strings.HasPrefix(plain, "-")
}

// lookalikeHint explains why a flag that looks right is not recognized. It returns "" for plain words.
func lookalikeHint(word string) string {
	flag, _, _ := strings.Cut(word, "=")
	if found := textfile.Lookalike(flag); found != "" {
		return "the flag has " + found + "; type it again with ASCII characters"
	}
	return ""
}

// hintLookalike names a character of a flag's value that the user probably did not mean to type.
func hintLookalike(e *Env, flag string, values []string) {
	for _, value := range values {
		if found := textfile.Lookalike(value); found != "" && !mayHoldSecret(value) && !mayHoldSecret("--"+flag) {
			e.Hint("the value of --%s has %s, which is taken literally", flag, found)
			return
		}
	}
}

// HintEncoding warns that data, which goes into records unchanged, is not the plain text that its author probably expects.
func (e *Env) HintEncoding(what string, data []byte) {
	if textfile.IsUTF16(data) {
		e.Hint("%s looks like UTF-16, but its bytes are sent unchanged; convert it: iconv -f UTF-16 -t UTF-8", what)
	} else if bytes.HasPrefix(data, []byte(textfile.BOM)) {
		e.Hint("%s begins with a byte order mark (EF BB BF), which becomes part of the first record", what)
	}
}
