package cli

import (
	"weir/internal/base/escape"
	"weir/internal/base/lazy"
)

// A shell may replace a[bc] with a file's name, and zsh =a with a program's path.
var plainWord = lazy.Regexp(`^[\w@%+:,./-][\w@%+=:,./-]*$`)

// Quote writes a word as a shell reads it back.
func Quote(word string) string {
	if plainWord().MatchString(word) {
		return word
	}
	return escape.ShellWord(word)
}
