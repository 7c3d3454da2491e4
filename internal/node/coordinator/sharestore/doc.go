// Package sharestore runs the share coordinator over the partitions of __share_group_state that this broker leads,
// and is the client through which share groups and share partitions reach it, on whichever broker it is.
//
//	coordinator.go  the runtime of package sharestate: leadership, deleted topics, metrics
//	serve.go        requests, and their commit timeouts
//	maintain.go     cold snapshots, and pruning of the log
//	client.go       finds the coordinator, calls it in-process if it is local, retries
//	remote.go       batches the calls to another broker
//
// Nothing runs, and no connection or timer exists, before the topic does.
package sharestore
