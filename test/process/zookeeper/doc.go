// Package zookeeper runs the walk of docs/operate/zookeeper.md on real processes, started by their ZooKeeper-era script names.
//
// TestWalk uses Weir's tools and needs only Go. TestWalkWithOldTools uses the tools of Kafka 1.0.2, Debian's zkCli and
// Python's kazoo, which make interop-deps installs or checks. Each runs with one controller, and with three of which one is killed.
//
// TestSecuredCluster checks the listeners of a cluster with SASL and an authorizer, and writes during a controller failover.
//
// TestConversionWalk runs "From ZooKeeper mode" of docs/operate/migration.md on a real ZooKeeper and Kafka 1.0.2.
package zookeeper
