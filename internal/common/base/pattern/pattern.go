// Package pattern compiles the regular expressions that clients send, within limits on memory and time. The syntax is RE2's.
package pattern

import (
	"context"
	"fmt"
	"math"
	"regexp"
	"regexp/syntax"
	"strings"
	"unicode/utf8"
)

const (
	// MaxLength is the length of the longest pattern in bytes: that of any string in a request.
	MaxLength = math.MaxInt16
	// maxCost limits the instructions and characters of a compiled pattern. A repetition costs as much as its copies.
	maxCost = 1 << 18
	// MaxMemory is about what compiling and matching a pattern of maxCost takes.
	MaxMemory    = bytesPerCost * maxCost
	bytesPerCost = 128
	// maxUnicode limits Unicode classes and ranges before parsing, where each can take kilobytes or, with case folding, milliseconds.
	maxUnicode = 100
)

// ErrTooLong refuses a pattern that exceeds MaxLength.
var ErrTooLong = fmt.Errorf("it is longer than %d bytes", MaxLength)

// Check returns ErrTooLong or a *syntax.Error unless text is a valid pattern within the limits.
func Check(text string) error {
	_, err := Size(text)
	return err
}

// Size estimates the memory that compiling and matching a pattern takes, which is at most MaxMemory. It fails as Check does.
func Size(text string) (bytes int64, err error) {
	if len(text) > MaxLength {
		return 0, ErrTooLong
	}
	if countUnicode(text) > maxUnicode {
		return 0, &syntax.Error{Code: syntax.ErrLarge, Expr: text}
	}
	re, err := syntax.Parse(text, syntax.Perl)
	if err != nil {
		return 0, err
	}
	n := cost(re)
	if n > maxCost {
		return 0, &syntax.Error{Code: syntax.ErrLarge, Expr: text}
	}
	return int64(n) * bytesPerCost, nil
}

// Compile checks a pattern and compiles it to match whole names.
func Compile(text string) (*regexp.Regexp, error) {
	if err := Check(text); err != nil {
		return nil, err
	}
	return regexp.Compile(`\A(?:` + text + `)\z`)
}

// Match reports whether re matches name. It returns false soon after ctx ends: a large pattern can take minutes on a long name.
func Match(ctx context.Context, re *regexp.Regexp, name string) bool {
	return ctx.Err() == nil && re.MatchReader(runeReader{ctx, strings.NewReader(name)}) && ctx.Err() == nil
}

// runeReader ends its text when ctx ends.
type runeReader struct {
	ctx  context.Context
	text *strings.Reader
}

func (r runeReader) ReadRune() (rune, int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, 0, err
	}
	return r.text.ReadRune()
}

// countUnicode counts what looks like a Unicode class or a range that ends beyond ASCII.
func countUnicode(text string) int {
	n := strings.Count(text, `\p`) + strings.Count(text, `\P`) + strings.Count(text, `-\x{`)
	for i := 1; i < len(text); i++ {
		if text[i-1] == '-' && text[i] >= utf8.RuneSelf {
			n++
		}
	}
	return n
}

// cost estimates the size of the compiled pattern, up to maxCost+1. The parser bounds the depth.
func cost(re *syntax.Regexp) int {
	n := 1 + len(re.Rune)
	for _, sub := range re.Sub {
		n = min(n+cost(sub), maxCost+1)
	}
	if re.Op == syntax.OpRepeat {
		n *= max(re.Min+1, re.Max) // the parser allows 1000 copies
	}
	return min(n, maxCost+1)
}
