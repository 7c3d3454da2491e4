// Package guest runs Debian 13 with systemd and Docker under QEMU's software emulation, without a network card.
// Commands travel by SSH over a virtio port, and files on a disk.
//
// It needs root on Debian for amd64, and the packages mmdebstrap, debian-archive-keyring, qemu-system-x86,
// openssh-client and e2fsprogs. The first use builds the disk from apt's mirror, and keeps it in ~/.cache/weir-guest.
// Delete that folder to get newer packages.
//
// The guest's clock counts instructions while it works, so a busy host causes no timeouts inside.
package guest
