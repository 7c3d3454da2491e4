package cli

import "weir/internal/common/base/escape"

// Quote writes a word as a shell reads it back.
func Quote(word string) string { return escape.ShellWord(word) }
