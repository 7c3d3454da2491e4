package main

import (
	"context"
	"fmt"

	"weir/internal/common/config"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/adopt"
)

// readCluster reads a ZooKeeper-mode broker's file without judging it: ZooKeeper can be read with settings that Weir refuses.
func readCluster(f *adoptFlags, file string) (adopt.Cluster, error) {
	c := adopt.Cluster{FS: openDisk(), Settings: map[string]string{}, Host: client.Host(), Choices: f.choices}
	in, err := readInput(f.server, []string{file})
	if err != nil {
		return c, err
	}
	settings, err := config.ParseSettings(in.Name, in.Text, in.Overrides)
	if err != nil {
		return c, err
	}
	for _, s := range settings {
		c.Settings[s.Key] = s.Value
	}
	if c.Settings["zookeeper.connect"] == "" {
		return c, fmt.Errorf("%s has no zookeeper.connect, so it is not the file of a ZooKeeper-mode broker", cli.HideSecret(file))
	}
	return c, nil
}

// exportCluster is weir adopt --export. It returns an error only when ctx ends.
func exportCluster(ctx context.Context, report *adopt.Report, f *adoptFlags, file, path string) error {
	if c, err := readCluster(f, file); err != nil {
		report.Refuse(err)
	} else {
		checkBeforeExport(report, f.server, file)
		report.ExportCluster(ctx, c, path)
	}
	return ctx.Err()
}

// examineSecuredZooKeeper checks the tree of a broker that secures its ZooKeeper. Weir refuses those settings, but they can be
// removed only after the export.
func examineSecuredZooKeeper(ctx context.Context, report *adopt.Report, f *adoptFlags, file string) {
	c, err := readCluster(f, file) // the caller has reported what is wrong with the file
	if err == nil && (config.IsTrue(c.Settings["zookeeper.set.acl"]) || config.IsTrue(c.Settings["zookeeper.ssl.client.enable"])) {
		report.CheckCluster(ctx, c)
	}
}
