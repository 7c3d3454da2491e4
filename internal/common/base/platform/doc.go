// Package platform hides the differences between operating systems that are not about files (see vfs for those).
//
// Here and elsewhere, a file *_linux.go with a fast path has a counterpart *_portable.go, which macOS uses.
// The build tag "portable" selects the counterparts on Linux too, so that they can be tested there.
package platform
