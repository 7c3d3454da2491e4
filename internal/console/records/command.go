package records

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/console/ui"
	"weir/internal/console/web"
)

// produceCommand returns a pipeline that writes exactly the record.
func produceCommand(r *web.Request, rec *kgo.Record) string {
	input, args := producerInput(rec)
	args = slices.Concat(web.Flag("--topic", rec.Topic), []string{"--partition", ui.ID(rec.Partition), "--sync"}, args)
	return "printf " + printfFormat(input) + " | " + r.Command("console-producer", args...)
}

// producerInput returns the standard input of weir console-producer, and the flags with which it reads the record from that.
func producerInput(rec *kgo.Record) (input []byte, args []string) {
	used := slices.Concat(rec.Key, []byte{0}, rec.Value)
	for _, header := range rec.Headers {
		used = slices.Concat(used, []byte{0}, []byte(header.Key), []byte{0}, header.Value)
	}
	property := func(name, value string) string {
		if arg := name + "=" + value; !slices.Contains(args, arg) {
			args = append(args, "--reader-property", arg)
		}
		return value
	}
	tag := unusedTag(used)
	marker := func(name, letter, short string) string {
		if short != "" && !bytes.Contains(used, []byte(short)) {
			return property(name, short)
		}
		return property(name, "<"+letter+tag+">")
	}
	appendNullable := func(data []byte) {
		if data == nil {
			data = []byte(marker("null.marker", "null", ""))
		}
		input = append(input, data...)
	}
	for i, header := range rec.Headers {
		property("parse.headers", "true")
		input = append(input, header.Key+marker("headers.key.separator", "is", ":")...)
		appendNullable(header.Value)
		if separator := marker("headers.separator", "and", ","); i < len(rec.Headers)-1 {
			input = append(input, separator...)
		} else {
			input = append(input, marker("headers.delimiter", "key", ";")...)
		}
	}
	if rec.Key != nil {
		property("parse.key", "true")
		input = append(append(input, rec.Key...), marker("key.separator", "value", "|")...)
	}
	appendNullable(rec.Value)
	if bytes.ContainsAny(input, "\r\n") {
		return input, append(args, "--whole-input")
	}
	return append(input, '\n'), args
}

// unusedTag returns the text to put before the ">" of markers so that data holds none of them.
func unusedTag(data []byte) string {
	taken := map[string]bool{}
	for _, m := range regexp.MustCompile(`<(?:null|is|and|key|value)(\d*)>`).FindAllSubmatch(data, -1) {
		taken[string(m[1])] = true
	}
	tag := ""
	for n := 2; taken[tag]; n++ {
		tag = ui.ID(n)
	}
	return tag
}

// printfFormat returns a quoted format with which printf writes data. Unlike an argument, a format can hold NUL.
func printfFormat(data []byte) string {
	var b strings.Builder
	for i, c := range data {
		switch {
		case c == '\n':
			b.WriteString(`\n`)
		case c == '%', c == '\\':
			b.Write([]byte{c, c})
		case c < ' ', c > '~', c == '\'', c == '-' && i == 0:
			fmt.Fprintf(&b, `\%03o`, c)
		default:
			b.WriteByte(c)
		}
	}
	return "'" + b.String() + "'"
}
