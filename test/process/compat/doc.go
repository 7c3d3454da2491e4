// Package compat checks that the stored data of every release opens whole, and that a cluster of the last release can
// be upgraded under load. release_test.go lists the releases. features_test.go lists what is stored beyond the common
// fixtures, such as a bucket or a mirror link.
//
//	go test ./test/process/compat                                   the fixtures in testdata; needs only Go
//	WEIR_FULL=1 go test ./test/process/compat -run RollingUpgrade   clusters, upgraded one node at a time
//	go test ./test/process/compat -generate                         rewrite the last release's testdata, then test
//
// The last two need the binary of the last release (go doc ./test/harness/released). No test runs an older one.
//
// To add a release, list it in release_test.go, set released.Last, and give each new kind of stored data a feature.
// Then run the tests with -generate. Everything in testdata is a release's output, so never change it to make a failing
// test pass.
//
// Some fixtures hold addresses, so the tests need loopback ports from 21810 to 21949; see ports_test.go.
package compat
