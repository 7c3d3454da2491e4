// Package kubernetes installs and changes the Helm chart on Kubernetes' control plane, under clients with their default settings.
// No kubelet or container engine runs; go doc ./test/harness/kube describes their stand-in, and the programs to install.
//
// make test-kubernetes needs root, iproute2, nftables and the git history. It writes all logs to test/out/kubernetes, and prints each
// client's longest pause in each step. make bench-chart holds updates and scaling to 3 s.
package kubernetes
