#!/bin/sh
# Stops the service on removal, which dpkg calls "remove" and rpm "0", but not on an upgrade.
set -e

if { [ "$1" = remove ] || [ "$1" = 0 ]; } && [ -d /run/systemd/system ]; then
  systemctl stop weir.service
  systemctl disable weir.service || echo "weir: run systemctl disable weir" >&2
fi
