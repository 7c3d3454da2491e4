// Package fulldisk fills real ext4 and XFS file systems under a node, and applies the manual's remedies. Apache Kafka must then
// serve the directories that were freed. Run it with make test-fulldisk, which needs root, Java, mkfs.ext4 and mkfs.xfs.
package fulldisk
