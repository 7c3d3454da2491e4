package main

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"weir/internal/ops/container"
)

func TestPodLimit(t *testing.T) {
	ended, cancel := context.WithCancel(t.Context())
	cancel() // so that a wait shows as an error
	for limit, want := range map[string]error{"": nil, "4": nil, "3": context.Canceled, "0": context.Canceled, "x": strconv.ErrSyntax} {
		file := filepath.Join(t.TempDir(), "podLimit")
		if limit != "" {
			if err := os.WriteFile(file, []byte(limit), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		variables := container.Variables{container.PodLimitVariable: file, "POD_NAME": "weir-3"}
		if err := awaitPodLimit(ended, variables, slog.New(slog.DiscardHandler)); !errors.Is(err, want) {
			t.Errorf("limit %q: got %v, want %v", limit, err, want)
		}
	}
}
