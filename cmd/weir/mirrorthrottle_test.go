package main

import (
	"testing"

	"github.com/spf13/cobra"

	"weir/internal/ops/cli/amount"
	"weir/internal/ops/tool/mirror"
)

func TestMirrorThrottleCanBeLifted(t *testing.T) {
	for text, want := range map[string]amount.Bytes{"0": 0, "2kB/s": 2000} {
		cmd := new(cobra.Command)
		throttle := amount.Bytes(1)
		addMirrorFlags(cmd, new(mirror.Options), &throttle)
		if err := cmd.Flags().Set("throttle", text); err != nil || throttle != want {
			t.Errorf("--throttle %s gives %v and the error %v, want %v", text, throttle, err, want)
		}
	}
}
