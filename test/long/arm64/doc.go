// Package arm64 runs the build for Linux on arm64 under qemu-aarch64, from Debian's package qemu-user.
// The emulator runs Arm's instructions, but with this machine's memory ordering.
package arm64
