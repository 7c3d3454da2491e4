# The deb under systemd.
config=/etc/weir/server.properties
cluster_id=4L6g3nShT-eMCtK--X86sw

# journal prints what the unit has logged during this case.
journal() { journalctl -u weir -o cat --since "@$(< /root/began)" "$@"; }
show_logs() { journal -n 40; }
unit() { systemctl show weir --value -p "$1"; }
configure() { printf '%s\n' "$@" >> $config; }
format() { quietly sudo -u weir weir storage format -c $config -t $cluster_id --standalone; }
start() { timeout 60 systemctl restart weir; }
await_active() { await systemctl is-active weir; }
install_deb() { prints "$version" weir version 2> /dev/null || quietly dpkg -i dist/*.deb; }

# paste_hint PATTERN runs the last command in the journal that matches.
paste_hint() {
  local hint
  await prints "$1" journal
  hint=$(journal | grep -oE -- "$1" | tail -1)
  quietly bash -ec "$hint"
}

start_over() {
  if [ -e /usr/bin/weir ]; then
    systemctl stop weir
    cat /usr/share/weir/config/single.properties > $config
  fi
  if mountpoint -q /data; then umount /data; fi
  rm -rf /var/lib/weir/data /data /home/kafka /etc/default/weir
  date +%s.%6N > /root/began
}

mount_new_disk() {
  quietly mke2fs -F -t ext4 /dev/vdc
  mount --mkdir /dev/vdc /data
  install -d -o weir -g weir /data/weir
}

# A topic of two partitions gets one on each disk.
use_both_disks() {
  quietly weir topics --create --topic numbers --partitions 2
  await prints ^numbers- ls /data/weir
}

upgrade() {
  quietly dpkg -i released.deb
  prints a66a74d weir version
  configure num.partitions=2
  format
  quietly systemctl enable --now weir
  round_trip 9092
  pid=$(unit MainPID)

  quietly dpkg -i dist/*.deb
  prints "^$pid$" unit MainPID
  prints '^always$' unit Restart
  prints '^enabled$' unit UnitFileState
  prints '^num.partitions=2$' cat $config
  start
  prints "$version" "/proc/$(unit MainPID)/exe" version
  read_record 9092
  quietly write_record 9092
}

install_and_purge() {
  quietly dpkg --purge weir
  rm -rf /etc/weir /var/lib/weir
  steps=$(dpkg -i dist/*.deb | grep '^  sudo ')
  prints '^inactive$' unit ActiveState
  quietly timeout 60 bash -ec "$steps"
  round_trip 9092
  prints '^127.0.0.1:9092 127.0.0.1:9093$' echo $(ss -Hltn | awk '{print $4}' | sort)

  configure num.partitions=2
  quietly dpkg --purge weir
  test ! -e /usr/bin/weir
  test ! -e /usr/share/weir
  test ! -L /etc/systemd/system/multi-user.target.wants/weir.service
  test -e /var/lib/weir/data/.kafka_cleanshutdown
  install_deb
  prints '^num.partitions=2$' cat $config
  start
  read_record 9092
}

signals() {
  install_deb
  echo GOMEMLIMIT=700MiB > /etc/default/weir
  configure num.partitons=2
  format
  start
  pid=$(unit MainPID)
  grep -qz GOMEMLIMIT=700MiB "/proc/$pid/environ"
  await prints num.partitons journal -p warning..warning

  kill -HUP "$pid"
  await prints 'ignoring SIGHUP' journal -p info..info
  round_trip 9092
  prints "^$pid$" unit MainPID

  for signal in TERM KILL; do
    restarts=$(unit NRestarts)
    kill -$signal "$(unit MainPID)"
    await prints "^$((restarts + 1))$" unit NRestarts
    await_active
    read_record 9092
  done
}

unformatted() {
  install_deb
  quietly fails start
  await prints 'weir storage format' journal -p err
  paste_hint 'sudo -u weir weir storage format .*--standalone'
  await_active
  round_trip 9092
}

formatted_by_root() {
  install_deb
  quietly weir storage format -c $config -t $cluster_id --standalone
  quietly fails start
  paste_hint 'sudo chown .*'
  await_active
  round_trip 9092
}

directory_of_root() {
  install_deb
  mkdir -p /data/weir
  configure log.dirs=/data/weir
  hint=$(fails format 2>&1 | grep -o 'sudo install .*')
  bash -ec "$hint"
  format
  start
  round_trip 9092
}

added_disk() {
  install_deb
  format
  start
  round_trip 9092
  mount_new_disk
  configure log.dirs=/var/lib/weir/data,/data/weir
  quietly fails start
  paste_hint 'sudo -u weir weir storage format .*'
  await_active
  use_both_disks
  read_record 9092
}

key_store_in_home() {
  install_deb
  mkdir /home/kafka
  quietly openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj /CN=127.0.0.1 \
    -addext subjectAltName=IP:127.0.0.1 -keyout /home/kafka/key -out /home/kafka/certificate
  cat /home/kafka/{key,certificate} > /home/kafka/store.pem
  configure listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093,SSL://127.0.0.1:9094 \
    listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL \
    ssl.keystore.type=PEM ssl.keystore.location=/home/kafka/store.pem
  format
  start
  round_trip 9094 -X security.protocol=ssl -X ssl.ca.location=/home/kafka/certificate
}

data_in_home() {
  install_deb
  install -d -o weir -g weir /home/kafka
  configure log.dirs=/home/kafka/data
  format
  quietly fails start
  await prints 'add ReadWritePaths= with sudo systemctl edit weir' journal
  printf '[Service]\nReadWritePaths=-/home/kafka/data\n' | quietly systemctl edit --stdin weir
  await_active
  round_trip 9092
  quietly systemctl revert weir
}

# One node serves until the shutdown. The node of the next boot is one voter of three, and never has a quorum.
before_reboot() {
  install_deb
  configure log.dirs=/var/lib/weir/data/single
  format
  quietly systemctl enable --now weir
  round_trip 9092
  sed -i /^controller.quorum.bootstrap.servers/d $config
  configure log.dirs=/var/lib/weir/data/voter \
    controller.quorum.voters=1@127.0.0.1:9093,2@127.0.0.2:9093,3@127.0.0.3:9093
  quietly sudo -u weir weir storage format -c $config -t $cluster_id
}

after_reboot() {
  test -e /var/lib/weir/data/single/.kafka_cleanshutdown
  await systemctl is-active multi-user.target
  await prints 127.0.0.1:9093 ss -Hltn
  prints '^start$' unit SubState
  systemctl stop weir
  prints '^success$' unit Result
}

before_power_cut() {
  install_deb
  mount_new_disk
  configure log.dirs=/var/lib/weir/data,/data/weir log.flush.interval.messages=1
  format
  quietly systemctl enable --now weir
  sync
  use_both_disks
}

# The second disk is mounted only after several starts have failed.
after_power_cut() {
  await prints '^([3-9]|[0-9]{2,})$' unit NRestarts
  prints 'check that every volume is mounted' journalctl -b -u weir
  mount /dev/vdc /data
  await_active
  round_trip 9092
}
