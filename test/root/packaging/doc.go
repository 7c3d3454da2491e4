// Package packaging installs and runs what `make install` and `make dist` deliver, and the samples and chart.
//
// `make test-packaging` runs it as root in network and mount namespaces of its own. Packages are installed into an overlay of
// the machine's root. A container is the image's layer over the machine's /usr, which stands in for the Debian base.
// It runs under chroot, with its own network namespace and host name.
// It needs git, dpkg, rpm, iproute2, systemd-analyze and helm, but no container engine.
// test/root/deploy has the tests under systemd and Docker.
package packaging
