// Package deploy runs the deb under systemd, and the image under Docker, Compose and Testcontainers.
// All of that happens in emulated machines (go doc ./test/harness/guest). It also needs pip and the git history.
//
// `make test-deploy` runs everything, and `make test-deploy ONLY=TestService/upgrade` runs one case.
// A case is a function of a script in testdata. It ends at the first command that fails.
//
// No image can be pulled there, so the Dockerfile gets local bases: Debian's essential packages, and the same with
// this machine's Go. The latter has a warm build cache, so the guest links Weir but need not compile it.
package deploy
