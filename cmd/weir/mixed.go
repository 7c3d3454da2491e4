package main

import (
	"log/slog"
	"slices"

	"weir/internal/config"
	"weir/internal/container"
)

// checkInContainer returns the report of a Kafka node that is configured by its environment. It decides whether a node
// with a plain role reads its KAFKA_CFG_* variables, and never refuses a new one that can start without them.
func checkInContainer(in config.Input, readOnly bool, logger *slog.Logger) (*config.Report, error) {
	mixed := container.FindMixed(in)
	if len(mixed.Settings) == 0 {
		return checkEnvironment(in, readOnly, logger)
	}
	fsys := openDisk()
	withoutThem := in
	if container.IsMarkedMixed(fsys, mixed.Dirs()) { // looking for a directory could fail on this node's own data
		withoutThem.Overrides = append(slices.Clone(in.Overrides), "log.dirs="+mixed.Dirs()[0])
	}
	plain, err := tryEnvironment(withoutThem)
	if err != nil {
		return nil, mixed.Explain(err)
	}
	isMarked := container.IsMarkedMixed(fsys, slices.Concat(mixed.Dirs(), listDirs(plain.Node)))
	warn := func(unread container.Mixed, reason string) {
		logger.Warn("these variables are not read; to apply one, remove CFG_ from its name",
			"variables", unread.Names(), "beside", mixed.Role, "reason", reason)
	}
	if !isMarked && !isUnformatted(fsys, plain.Node) {
		warn(mixed, "this node already has data; a node that starts without data reads them")
		return checkEnvironment(in, readOnly, logger)
	}
	read, unread := mixed.WithoutRisks(plain)
	if _, err := tryEnvironment(read.Rename(in)); err != nil && !isMarked {
		warn(mixed, "the node could not start with them: "+err.Error())
		return checkEnvironment(in, readOnly, logger)
	}
	if len(unread.Settings) > 0 {
		warn(unread, "they may be leftovers, and could open this node or cost it records")
	}
	logger.Info("these variables are read as KAFKA_*", "variables", read.Names())
	report, err := checkEnvironment(read.Rename(in), readOnly, logger)
	if err != nil {
		return nil, err
	}
	container.RestoreBitnamiNames(report, in.Environ)
	if report.Node == nil || readOnly || container.IsMarkedMixed(fsys, listDirs(report.Node)) {
		return report, nil
	}
	return report, addVolumeHint(container.MarkMixed(fsys, listDirs(report.Node)))
}

// tryEnvironment writes and logs nothing, and counts the report's problems as an error.
func tryEnvironment(in config.Input) (*config.Report, error) {
	report, err := checkEnvironment(in, true, slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, err
	}
	return report, report.Err()
}

func listDirs(node *config.Node) []string {
	return slices.Compact(append([]string{node.MetadataDir}, node.LogDirs...))
}
