// Package kube runs Kubernetes' own etcd, API server and controller manager, with a stand-in for the scheduler, the kubelet,
// kube-proxy and DNS. So Helm, StatefulSets, Jobs, evictions, admission and RBAC behave as they do on a real cluster.
//
// A pod is a process under chroot, with its own namespaces and a new address. The address of a deleted pod drops all packets, and
// DNS keeps every answer for 30 s. An image is one weir binary without a shell, and a pod with an unknown image stays pending.
//
// There is no container engine, cgroup, volume driver or load balancer, and pods start within a second. A pod that uses a field
// which objects.go does not list fails the test. The fields of the type ignored are accepted and have no effect.
//
// The programs must be in the bin folder of WEIR_KUBERNETES, which is ~/.cache/weir-kubernetes by default:
//
//	micromamba create -y -p ~/.cache/weir-kubernetes -c conda-forge kubernetes-server=1.34 kubernetes-client=1.34 kubernetes-helm etcd
//
// The files:
//
//	cluster.go    the control plane, and what tests call
//	api.go        requests and watches
//	objects.go    the fields of a pod that the stand-in knows
//	pod.go        a pod's life: placement, restarts and the stop
//	probes.go     startup, liveness and readiness
//	container.go  a container's network, environment and root
//	volumes.go    claims, secrets, ConfigMaps and tokens
//	services.go   the addresses of Services, and DNS
package kube
