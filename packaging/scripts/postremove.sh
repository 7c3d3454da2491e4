#!/bin/sh
# The data, the configuration and the user stay, also after a purge.
set -e

if [ -d /run/systemd/system ]; then
  systemctl daemon-reload || echo "weir: run systemctl daemon-reload" >&2
fi
