// Package compat checks the promises of docs/operate/upgrading.md against the released commit: its data directories open whole, its
// interfaces remain, and its clusters can be upgraded under load.
//
//	go test ./test/compat                                   the fixtures in testdata; needs only Go
//	WEIR_FULL=1 go test ./test/compat -run RollingUpgrade   three nodes, upgraded one at a time
//	go test ./test/compat -generate                         rewrite testdata with the released binary, then test
//
// The last two build the release from git history, unless WEIR_RELEASE_BIN names its binary. Everything in testdata is the
// release's output: regenerate it to cover more, never to make a failing test pass.
package compat
