// Package helmhook is what the Helm chart runs before and after an upgrade or a rollback.
//
// Check refuses a change that cannot be made pod by pod. Otherwise it pauses the StatefulSet, by setting its update strategy to
// OnDelete. Roll replaces the pods and restores the strategy. The chart renders no strategy, so changes that run no hooks, such as
// kubectl rollout restart, still take effect.
//
// The state of the cluster comes from the pods' metrics ports, which respond even without a quorum.
// On a secured cluster, the series of replicas need the nodes' certificate.
// The decisions are in step.go, replicas.go and links.go, which do no I/O.
package helmhook
