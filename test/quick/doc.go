// Package quick is the cluster test of `make test`: three real nodes with default settings fail over under load. It needs only Go,
// never skips, and takes about ten seconds. Other faults are in test/process/cluster.
package quick
