#!/usr/bin/env bash
# Builds the guest from Debian's packages, in the current folder: kernel, initrd, root.img, the SSH keys,
# and essential.tar, which holds only Debian's essential packages.
set -euo pipefail

mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' 'Identifier: Packages' | sed -n 1p)
[ -n "$mirror" ] || { echo 'apt knows no Debian mirror: run apt-get update' >&2; exit 1; }

# mmdebstrap installs a policy-rc.d while it works, so no package starts a service on this machine.
unshare --mount mmdebstrap --mode=root --variant=apt --dpkgopt=force-unsafe-io \
  --dpkgopt='path-exclude=/usr/share/locale/*' \
  --include='linux-image-cloud-amd64 initramfs-tools zstd systemd-sysv udev dbus openssh-server sudo procps iproute2' \
  --include='e2fsprogs docker.io docker-cli docker-buildx docker-compose kcat curl openssl ca-certificates python3' \
  --essential-hook='tar -cf essential.tar -C "$1" --one-file-system --exclude=./var/cache --exclude=./var/lib/apt \
    --exclude=./etc/apt --exclude=./usr/share --exclude=gconv --exclude="./dev/*" --exclude="./tmp/*" .' \
  --essential-hook='mkdir -p "$1/etc/initramfs-tools/conf.d" "$1/usr/share/initramfs-tools/modules.d"
    printf "MODULES=list\nRESUME=none\nCOMPRESSLEVEL=1\n" > "$1/etc/initramfs-tools/conf.d/guest"
    printf "virtio_pci\nvirtio_blk\nvirtio_console\n" > "$1/usr/share/initramfs-tools/modules.d/guest"' \
  trixie root "deb $mirror trixie main"

echo guest > root/etc/hostname
printf '127.0.0.1 localhost\n::1 localhost\n127.0.1.1 guest\n' > root/etc/hosts
echo 'nameserver 127.0.0.1' > root/etc/resolv.conf
printf '/dev/vda / ext4 defaults 0 0\n/dev/vdb /srv ext4 noatime 0 0\n' > root/etc/fstab
: > root/etc/apt/sources.list

# Docker would otherwise give containers a public name server. This address is the guest's own bridge.
mkdir -p root/etc/docker
echo '{"bip": "172.17.0.1/16", "dns": ["172.17.0.1"]}' > root/etc/docker/daemon.json

ssh-keygen -q -t ed25519 -N '' -C guest -f key
install -m 644 key.pub root/etc/ssh/guest.pub
cp root/etc/ssh/ssh_host_ed25519_key.pub host.pub

units=root/etc/systemd/system
cat > $units/control.service <<'UNIT'
[Unit]
Description=SSH on the virtio port
StartLimitIntervalSec=0
[Service]
ExecStart=sh -c 'exec /usr/sbin/sshd -i -o UsePAM=no -o LoginGraceTime=0 -o AuthorizedKeysFile=/etc/ssh/guest.pub \
  <>/dev/virtio-ports/control >&0'
RuntimeDirectory=sshd
Restart=always
RestartSec=1
UNIT
ln -s ../control.service $units/multi-user.target.wants/

# These only slow the boot down. Docker starts when its socket is first used.
rm -f $units/multi-user.target.wants/{docker,containerd}.service
for unit in ssh.service timers.target getty.target e2scrub_reap.service ldconfig.service; do
  ln -sf /dev/null $units/$unit
done

cp root/boot/vmlinuz-* kernel
cp root/boot/initrd.img-* initrd
mke2fs -q -t ext4 -E lazy_itable_init=0 -d root root.img 12G
rm -rf --one-file-system root
