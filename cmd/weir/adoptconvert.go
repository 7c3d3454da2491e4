package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"log/slog"
	"os"

	"weir/internal/addon/zookeeper/bootstrap"
	"weir/internal/common/base/vfs"
	"weir/internal/node/broker"
	"weir/internal/node/metadata/format"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/adopt"
)

// examineJoiningBroker checks a broker with zookeeper.connect, which is in ZooKeeper mode or has Weir's controllers there.
func examineJoiningBroker(ctx context.Context, report *adopt.Report, f *adoptFlags, file string, n adopt.Node) {
	if err := format.CheckAdoption(n.FS, n.Config.MetadataDir, n.Static.Authorizer()); err != nil {
		report.Refuse(err)
		return
	}
	refusal := newBootstrap(n.FS, nil, slog.New(report.LogHandler())).CheckDirectories(n.Config)
	if refusal == nil {
		if err := checkPresent(n); err != nil {
			report.Skip("the directories, because " + err.Error())
		}
		checkConverted(report, n, nil)
		report.Skip("the cluster at zookeeper.connect, which must be served by Weir (docs/operate/zookeeper.md)")
		return
	}
	switch cluster, err := readCluster(f, file); {
	case err != nil:
		report.Refuse(err)
	case adopt.IsWeir(ctx, cluster):
		report.Refuse(refusal)
	default:
		export := report.CheckCluster(ctx, cluster)
		checkConverted(report, n, export)
		report.CheckNode(ctx, n, export)
	}
}

// checkPresent catches a relative path that is resolved in the wrong directory, which would otherwise look like a new node.
func checkPresent(n adopt.Node) error {
	exists, err := vfs.Exists(n.FS, n.Config.MetadataDir)
	if err == nil && !exists {
		err = fmt.Errorf("%s does not exist: check the file, the working directory and the mounts", n.Config.MetadataDir)
	}
	return err
}

// undoNode is weir adopt --undo.
func undoNode(report *adopt.Report, f serverFlags, file string) {
	n, _ := readAdoptedNode(report, f, file)
	if n == nil {
		return
	}
	if err := checkPresent(*n); err != nil {
		report.Stop("the conversion cannot be undone", err)
		return
	}
	report.Undo(*n)
}

// isEnsembleFile leaves it to the reader of a broker's file to report one that cannot be read.
func isEnsembleFile(file string) bool {
	text, err := os.ReadFile(file)
	return err == nil && isEnsemble(text)
}

// readAdoptedNode reads a server.properties, or a zookeeper.properties, for which it also returns the ensemble.
// It returns no node if the file cannot be used.
func readAdoptedNode(report *adopt.Report, f serverFlags, file string) (*adopt.Node, *bootstrap.Ensemble) {
	n := &adopt.Node{FS: openDisk(), User: adopt.CurrentUser()}
	if !isEnsembleFile(file) {
		if n.Static, n.Config = examineSettings(report, f, file); report.Refused() {
			return nil, nil
		}
		return n, nil
	}
	ensemble, node, err := readEnsemble(file, f.overrides, slog.New(report.LogHandler()))
	if err == nil {
		err = absolute(node)
	}
	if err != nil {
		report.Refuse(err)
		return nil, nil
	}
	n.Static, n.Config = ensemble.Static, node
	return n, ensemble
}

// convertNode is weir adopt --convert.
func convertNode(ctx context.Context, report *adopt.Report, f *adoptFlags, file, path string) {
	n, ensemble := readAdoptedNode(report, f.server, file)
	if n == nil {
		return
	}
	export, origin, err := adopt.ReadExportFile(n.FS, path)
	if err != nil {
		report.Stop("the export cannot be read", err)
		return
	}
	if ensemble != nil {
		if err := checkPresent(*n); err != nil {
			report.Stop("ZooKeeper's dataDir was not found", fmt.Errorf("%w. On a new machine, create it", err))
			return
		}
	}
	c := adopt.Conversion{Node: withServerChecks(report, *n), Rand: rand.Reader, ExportedAt: origin.Time}
	cluster := adopt.Cluster{FS: n.FS, Host: client.Host(), KeepsZooKeeper: ensemble == nil}
	if ensemble == nil && n.Static.JoinsByZooKeeper() {
		cluster, err = readCluster(f, file)
	}
	if err == nil && ensemble != nil {
		waiting := slog.New(slog.NewTextHandler(os.Stderr, nil))
		c.Members, err = newBootstrap(n.FS, nil, waiting).Voters(ctx, ensemble, n.Config)
	}
	if err != nil {
		report.Refuse(err)
		return
	}
	report.CheckExport(ctx, cluster, export, origin)
	checkConverted(report, *n, export)
	report.Convert(c, export)
}

// printKRaftFile is weir adopt --kraft. Only the file goes to standard output.
func printKRaftFile(e *cli.Env, f serverFlags, file, voters string) error {
	fail := func(err error) error { return &cli.Failure{Text: err.Error(), Code: int(adopt.Broken)} }
	in, err := readInput(f, []string{file})
	if err != nil {
		return fail(err)
	}
	// These stop a broker that keeps its file, but the new file lacks them.
	in.Overrides = append(in.Overrides, "zookeeper.set.acl=false", "zookeeper.ssl.client.enable=false")
	checked := client.Host().Check(in)
	if checked.Node == nil {
		return fail(checked.Err())
	}
	text, err := adopt.KRaftFile(client.Host(), adopt.Node{FS: openDisk(), Static: checked.Static, Config: checked.Node}, in, voters)
	if err != nil {
		return fail(err)
	}
	for _, problem := range checkFile("the new file", []byte(text), broker.Scope{Depth: broker.CheckKeys, Offline: true}) {
		e.Hint("fix before --convert: %v", problem)
	}
	_, err = io.WriteString(e.Stdout, text)
	return err
}
