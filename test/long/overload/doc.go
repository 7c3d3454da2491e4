// Package overload runs everything that clients can make a node hold, all at once, against one node of three. That node has
// 512 MiB of memory and 1,024 open files. It must stay within both and in every ISR, and must keep serving a bystander.
//
//	make full-overload                          20 minutes
//	WEIR_OVERLOAD_MINUTES=3 make full-overload  the loads need about two minutes to reach every limit
//
// The node sees its memory limit in a mount namespace of its own, and the test asserts its peak resident memory. If WEIR_CGROUP
// names a delegated cgroup with the memory controller, the node runs in a new cgroup below it, and the kernel enforces the limit.
package overload
