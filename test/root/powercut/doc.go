// Package powercut cuts the power of real file systems. With syncs, it checks that nothing acknowledged is lost, and
// that Apache Kafka and the last release can take over a directory with a journal. Without them, it lets chosen logs
// lose their tails, and checks what groups, transactions and the schema registry see afterwards.
// Run it with make test-powercut, which needs root, mkfs.ext4, mkfs.xfs, Java and the git history.
package powercut
