// Package fuzz sends well-formed requests with extreme values to a node that it starts on loopback. TestRequestFuzzer draws them
// at random, for every API and version that the node advertises; the other tests each check a limit of
// docs/reference/resource-limits.md.
//
//	go test ./test/process/fuzz                                                       a fixed number of requests
//	WEIR_FULL=1 go test ./test/process/fuzz -run TestRequestFuzzer -v -timeout 45m    30 minutes
//
// WEIR_FUZZ_TIME (such as 5m) sets the length and WEIR_SEED the first seed. A run consists of rounds, each with the next
// seed and a new directory, which bounds disk use. A seed fixes the random choices, but not the ids that the node assigns or
// the interleaving of connections.
//
// The node may dial or use any host, port or directory in a request, so those are always ones that the test owns.
package fuzz
