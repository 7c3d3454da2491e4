// Package compat checks the promises of docs/operate/upgrading.md against every released commit: its data directories open whole,
// its interfaces remain, its command lines do the same, and its clusters can be upgraded under load. release_test.go lists the
// releases; commandtable_test.go lists the command lines and their intended differences; features_test.go lists what is stored
// beyond the common fixtures, such as a bucket or a mirror link.
//
//	go test ./test/process/compat                                   the fixtures in testdata; needs only Go
//	WEIR_FULL=1 go test ./test/process/compat -run RollingUpgrade   clusters, upgraded one node at a time
//	go test ./test/process/compat -generate=COMMIT                  rewrite a release's testdata with its binary, then test
//
// The last two build a release from git history, unless WEIR_RELEASE_BIN_COMMIT names its binary. Everything in testdata is a
// release's output: regenerate it to cover more, never to make a failing test pass.
//
// Some fixtures hold addresses, so the tests need loopback ports from 21810 to 21949; see ports_test.go.
package compat
