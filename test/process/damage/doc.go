// Package damage tests what a cluster of three does when one node starts on a damaged data directory. The nodes run in
// the test's process, on in-memory copies of a prepared cluster's disks.
// TestBitRot flips bits under running processes.
//
//	go test ./test/process/damage                               a fixed sample
//	WEIR_FULL=1 go test ./test/process/damage -timeout 1h -v    the whole table, with each cell's outcome
package damage
