// Package addresses runs clusters whose nodes each have a network namespace and know each other by name. On loopback every address
// is valid for every node, which hides the faults that these tests look for.
//
// They need root, iproute2 and nftables, and run with make test-addresses. Writes must resume within 5 s.
package addresses
