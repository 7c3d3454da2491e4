package proto

import (
	"strings"
	"testing"
)

func TestListedMessagesCanBeChosen(t *testing.T) {
	const messages = `message Event { map<string, string> tags = 1; message Paid {} } message Order {}`
	for _, header := range []string{"", "package shop;"} {
		s := mustParse(t, `syntax = "proto3";`+header+messages)
		got := s.MessageNames()
		if want := "Event, Order, Event.Paid"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		for name := range strings.SplitSeq(got, ", ") {
			if _, _, err := s.chooseMessage(name); err != nil {
				t.Error(err)
			}
		}
	}
}
