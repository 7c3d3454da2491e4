package main

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"time"

	"github.com/spf13/cobra"
)

// weirRelease is the number of this release. packaging/version reads this line.
const weirRelease = "0.10.0"

// version is set by the linker.
var version string // lint: the linker can set nothing but a package variable

// buildVersion returns what packaging/version prints, also after a plain go build.
func buildVersion() string {
	if version != "" {
		return version
	}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return weirRelease
	}
	return weirRelease + formatCommit(info.Settings)
}

// formatCommit returns the suffix for the commit that Go has recorded, if any.
func formatCommit(settings []debug.BuildSetting) string {
	values := map[string]string{}
	for _, s := range settings {
		values[s.Key] = s.Value
	}
	committed, err := time.Parse(time.RFC3339, values["vcs.time"])
	if err != nil {
		return ""
	}
	suffix := fmt.Sprintf(".%s.g%.7s", committed.UTC().Format("20060102150405"), values["vcs.revision"])
	if values["vcs.modified"] == "true" {
		suffix += ".dirty"
	}
	return suffix
}

func versionCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the version",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			_, err := fmt.Fprintf(cmd.OutOrStdout(), "weir version %s\ncompatible with Apache Kafka 4.4.0; built with %s for %s/%s\n",
				buildVersion(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
			return err
		},
	}
}
