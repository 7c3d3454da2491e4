package main

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"regexp"
	"syscall"
)

// logOutput returns standard error, with priorities if that is systemd's journal.
func logOutput() io.Writer {
	var stat syscall.Stat_t
	err := syscall.Fstat(syscall.Stderr, &stat)
	// A process inherits the variable even if its output is redirected.
	if err != nil || os.Getenv("JOURNAL_STREAM") != fmt.Sprintf("%d:%d", stat.Dev, stat.Ino) {
		return os.Stderr
	}
	return journaldWriter{to: os.Stderr}
}

// journaldWriter puts a syslog priority before each line, which journald removes. Each write is one whole message.
type journaldWriter struct{ to io.Writer }

func (w journaldWriter) Write(message []byte) (int, error) {
	priority := findPriority(message)
	var out []byte
	for line := range bytes.Lines(message) {
		out = append(out, priority...)
		out = append(out, line...)
	}
	if _, err := w.to.Write(out); err != nil {
		return 0, err
	}
	return len(message), nil
}

// levelField matches only the beginning of a text or JSON record, which holds no text from users.
var levelField = regexp.MustCompile(`^(?:time=\S+ level=|\{"time":"[^"]+","level":")([A-Z]+)`)

func findPriority(message []byte) string {
	match := levelField.FindSubmatch(message)
	if match == nil { // the error with which the process ends
		return "<3>"
	}
	switch string(match[1]) {
	case "DEBUG":
		return "<7>"
	case "INFO":
		return "<6>"
	case "WARN":
		return "<4>"
	}
	return "<3>"
}
