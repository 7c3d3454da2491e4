#!/bin/sh
# Creates what is missing and changes nothing that exists. It neither starts nor restarts the service:
# a new node must be formatted first, and the nodes of a cluster restart one at a time.
set -e

getent group weir >/dev/null || groupadd --system weir
getent passwd weir >/dev/null || useradd --system --gid weir --home-dir /var/lib/weir --no-create-home --shell /usr/sbin/nologin weir
[ -e /var/lib/weir ] || install -d -m 0750 -o weir -g weir /var/lib/weir
[ -e /etc/weir ] || install -d -m 0755 /etc/weir

config=/etc/weir/server.properties
if [ ! -e $config ] && [ ! -L $config ]; then
  install -m 0640 -g weir /usr/share/weir/config/single.properties $config
  echo "For a secured cluster, begin with: weir cluster init HOST..."
  echo "To start a single node on 127.0.0.1:9092:"
  echo "  sudo -u weir weir storage format -c $config -t \$(weir storage random-uuid) --standalone"
  echo "  sudo systemctl enable --now weir"
fi

if [ -d /run/systemd/system ]; then
  systemctl daemon-reload || echo "weir: run systemctl daemon-reload" >&2
fi
