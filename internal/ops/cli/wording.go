package cli

import (
	"fmt"
	"regexp"
	"sync"
)

type rewording struct {
	java  *regexp.Regexp
	plain string
}

// rewordings are for the Java phrases that brokers send. A tool's own messages use Wording.
// lint: a table that is built once and never changed
var rewordings = sync.OnceValue(func() []rewording {
	var all []rewording
	for _, pair := range [][2]string{
		{`\b(?:org\.apache\.kafka|java)\.[\w.]+Exception: `, ""},
		{`(?m)(^|: )requirement failed: `, "$1"},
		{`(?m)(^|: )For input string: (".*")$`, "$1$2 is not a valid number"},
	} {
		all = append(all, rewording{regexp.MustCompile(pair[0]), pair[1]})
	}
	return all
})

// Reword removes the Java phrases from a broker's message if the tool is Native.
// Errorf applies it to every line on standard error.
func (e *Env) Reword(message string) string {
	if !e.Native() {
		return message
	}
	for _, r := range rewordings() {
		message = r.java.ReplaceAllString(message, r.plain)
	}
	return message
}

// Wording chooses between the text of Apache Kafka's tool and the plain one, which is also that of a nil Env.
func (e *Env) Wording(kafka, plain string) string {
	if e == nil || e.Native() {
		return plain
	}
	return kafka
}

// NotANumber is the failure for text that should be an integer.
func NotANumber(text, hint string) *Failure {
	return &Failure{Text: fmt.Sprintf("For input string: %q", text), Plain: fmt.Sprintf("%q is not a valid number", text), Hint: hint, Code: 1}
}
