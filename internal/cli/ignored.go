package cli

import (
	"bytes"
	"slices"
	"strings"

	"weir/internal/base/textfile"
)

// Suggest returns "; did you mean X?" for the closest of the known names, or "" if none is close.
func Suggest(name string, known []string) string {
	name = strings.ToLower(strings.NewReplacer("_", ".", "-", ".", " ", ".").Replace(strings.TrimSpace(textfile.Plain(name))))
	for edits := range min(3, len(name)/2) {
		for _, k := range known {
			if within(name, strings.NewReplacer("_", ".", "-", ".").Replace(k), edits) {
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

// hintStray names the words that belong to no flag. The shell splits an unquoted secret into such words, so they are not
// shown if the line has one.
func (j *Jopt) hintStray(e *Env, stray, line []string) {
	advice := "each word needs a flag before it, and a value with spaces needs quotes"
	for _, word := range stray {
		if name, ok := pastedFlag(word); ok {
			if o, known := j.find(name); known {
				advice = "it has " + textfile.Lookalike(word) + "; did you mean --" + o.Name + "?"
				break
			}
		}
	}
	if slices.ContainsFunc(line, mayHoldSecret) {
		e.Hint("ignored: words that belong to no flag (not shown, since the command has a secret); %s", advice)
		return
	}
	words := make([]string, len(stray))
	for i, word := range stray {
		words[i] = Quote(word)
	}
	e.Hint("ignored: %s; %s", strings.Join(words, " "), advice)
}

// pastedFlag returns the name of a flag that was written with characters that only look like ASCII.
func pastedFlag(word string) (string, bool) {
	plain := strings.TrimSpace(textfile.Plain(word))
	name, _, _ := strings.Cut(strings.TrimLeft(plain, "-"), "=")
	name, _, _ = strings.Cut(name, " ")
	return name, strings.HasPrefix(plain, "-") && textfile.Lookalike(word) != ""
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
	if name := textfile.WideEncoding(data); name != "" {
		e.Hint("%s looks like %s, but its bytes are sent unchanged; convert it first: iconv -f %[2]s -t UTF-8", what, name)
	} else if bytes.HasPrefix(data, []byte(textfile.BOM)) {
		e.Hint("%s begins with a byte order mark (EF BB BF), which becomes part of the first record", what)
	}
}
