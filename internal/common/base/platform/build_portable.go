//go:build !linux || portable

package platform

// Portable reports whether this build does without the fast paths of Linux.
const Portable = true
