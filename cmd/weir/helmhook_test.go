package main

import (
	"strings"
	"testing"
)

func TestUnwrapHelmHook(t *testing.T) {
	for args, want := range map[string]string{
		"help helm-hook -- roll weir": "helm-hook roll weir",
		"help helm-hook roll weir":    "help helm-hook roll weir",
		"help helm-hook":              "help helm-hook",
	} {
		if got := strings.Join(unwrapHelmHook(strings.Fields(args)), " "); got != want {
			t.Errorf("%s: got %s, want %s", args, got, want)
		}
	}
}
