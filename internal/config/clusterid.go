package config

// KeyClusterID names the cluster that a node with empty directories joins.
const KeyClusterID = "weir.cluster.id"
