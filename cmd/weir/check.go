package main

import (
	"errors"
	"log/slog"
	"path/filepath"

	"weir/internal/addon/zookeeper/convert"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/loggers"
	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
	"weir/internal/common/protocol/records"
	"weir/internal/node/broker"
	"weir/internal/node/metadata/format"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/tool/adopt"
)

// This file runs broker.Check for the start, storage format and adopt. They differ only in what they do with its verdict.

func checkOptions(static *config.Static, node *config.Node, warnings slog.Handler) broker.Options {
	if static.JoinsByZooKeeper() {
		joining := *node
		joining.ControllerProtocol = "PLAINTEXT" // only the controllers know it
		if _, given := static.BrokerID(); !given {
			meta, _ := findIdentity(node)
			joining.NodeID = meta.NodeID
		}
		node = &joining
	}
	return broker.Options{
		Static: static, Node: node, FS: vfs.OS(), Clock: clock.System{},
		Loggers: loggers.New(warnings, slog.LevelWarn), JavaProperties: client.Host().Properties,
	}
}

// findIdentity returns the first meta.properties that can be read. The check of the directories reports the others.
func findIdentity(node *config.Node) (checkpoint.MetaProperties, bool) {
	for _, dir := range node.Dirs() {
		if meta, err := checkpoint.ReadMetaProperties(vfs.OS(), filepath.Join(dir, checkpoint.MetaFile)); err == nil {
			return meta, true
		}
	}
	return checkpoint.MetaProperties{}, false
}

// checkBeforeStart runs before a node formats or opens its directories. A risk does not stop it, since the other nodes may have
// other settings or newer metadata.
func checkBeforeStart(static *config.Static, node *config.Node, formatsItself bool, logger *slog.Logger) error {
	o := checkOptions(static, node, slog.DiscardHandler)
	v := broker.Check(o, broker.Scope{Depth: broker.CheckUnformatted, Offline: true})
	if len(v.Errors) > 0 && !formatsItself { // the start fails anyway, so spare the operator a second attempt
		v = broker.Check(o, broker.Scope{Depth: broker.CheckData, Offline: true})
	}
	for _, risk := range v.Risks {
		logger.Warn("the cluster may not serve with these settings", "reason", risk)
	}
	return errors.Join(v.Errors...)
}

// checkFile returns the errors and risks of a file for which the directories are yet to be prepared.
func checkFile(name string, text []byte, scope broker.Scope) []error {
	checked := client.Host().Check(config.Input{Name: name, Text: text})
	if err := checked.Err(); err != nil {
		return []error{err}
	}
	format.LocateMetadata(vfs.OS(), checked.Static, checked.Node)
	v := broker.Check(checkOptions(checked.Static, checked.Node, slog.DiscardHandler), scope)
	return append(v.Errors, v.Risks...)
}

func checkBeforeFormat(name string, text []byte, scram []records.UserScramCredentialRecord) []error {
	return checkFile(name, text, broker.Scope{Depth: broker.CheckUnformatted, Offline: true, Scram: scram})
}

// checkForAdopt adds the warnings and risks to the report, and returns the errors.
func checkForAdopt(report *adopt.Report, n adopt.Node, scope broker.Scope) []error {
	v := broker.Check(checkOptions(n.Static, n.Config, report.LogHandler()), scope)
	for _, risk := range v.Risks {
		report.Caution(risk)
	}
	return v.Errors
}

// checkConverted refuses a node that would not start once it is converted. The export may be nil.
func checkConverted(report *adopt.Report, n adopt.Node, export *convert.Export) {
	scope := broker.Scope{Depth: broker.CheckKeys}
	if export != nil {
		scope.Metadata = export.Image
	}
	for _, err := range checkForAdopt(report, n, scope) {
		report.Refuse(err)
	}
}

// checkBeforeExport only warns, because an export changes no node. It leaves out a file with refused settings: those that secure
// ZooKeeper can be removed only afterwards, and --convert checks the file that results.
func checkBeforeExport(report *adopt.Report, f serverFlags, file string) {
	if static, node := examineSettings(new(adopt.Report), f, file); node != nil {
		for _, err := range checkForAdopt(report, adopt.Node{Static: static, Config: node}, broker.Scope{Depth: broker.CheckKeys, Offline: true}) {
			report.Caution(err)
		}
	}
}
