// Package property has only a test. It runs moves of every origin on a model of a cluster, among kills, cancellations
// and changes to topics, and checks that no disk fills, no throttle or cordon remains, and every run ends.
//
// WEIR_SEED and WEIR_SEEDS choose the seeds. A seed decides the cluster and the events, but not the clients' pauses
// between retries, so a failure prints all that has happened.
package property
