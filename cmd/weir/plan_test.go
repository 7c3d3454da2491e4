package main

import (
	"strings"
	"testing"

	"weir/internal/ops/admin/client"
)

func TestPlanReadsAClusterOnlyWhenAsked(t *testing.T) {
	t.Setenv(client.ProfileVariable, "missing")
	for line, want := range map[string]bool{
		"": true, "-o json": true, "--sample 3s": true, "-b h:1 --growth 5%": true, "--profile p --failures 2": true,
		"--command-config f --headroom 5%": true,
		"--data 1TB --broker-capacity 1TB": false, "--growth 5%": false, "--failures 0": false,
	} {
		cmd := planCommand()
		if err := cmd.ParseFlags(strings.Fields(line)); err != nil || plansForCluster(cmd) != want {
			t.Errorf("%q: want %v (%v)", line, want, err)
		}
	}
}

func TestPlanRefusesFiguresThatItWouldIgnore(t *testing.T) {
	for line, want := range map[string]string{
		"--profile missing --retention 1d":             "--retention describes a new cluster",
		"--profile missing --failures 9999999":         "more than any",
		"--profile missing --sample 0":                 "at least 1s",
		"--profile missing --headroom 100%":            "nothing of the disks",
		"--data 1TB --broker-capacity 1TB --sample 3s": "--sample watches a running cluster",
	} {
		cmd := planCommand()
		if err := cmd.ParseFlags(strings.Fields(line)); err != nil {
			t.Fatal(err)
		}
		if err := cmd.RunE(cmd, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", line, err)
		}
	}
}
