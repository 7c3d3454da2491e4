# Follows docs/operate/routine.md, whose text is in PAGE. Machine N is the folder nodeN and the address 127.0.0.N.
# This script stands in for sudo and systemd, and takes the steps that the page gives in prose.

# follow HEADING N runs the Nth shell block below a heading on machine NODE.
follow() {
  local block root=$PWD/node$NODE
  block=$(awk -v heading="## $1" -v n="$2" '
    /^## / { here = $0 == heading }
    /^```/ { inside = here && $0 == "```sh" && ++seen == n; next }
    inside' <<< "$PAGE")
  [ -n "$block" ] || { echo "the page has no block $2 below $1"; exit 1; }
  eval "$(sed -E "s#([ \"])/#\1$root/#g" <<< "$block")" # every absolute path is that machine's
}

sudo() {
  if [ "$1" = -u ]; then shift 2; fi
  "$@"
}

systemctl() {
  case $* in
    'start weir' | 'enable --now weir') launch; await_serving ;;
    'stop weir' | 'disable --now weir') kill "${pid[NODE]}"; wait "${pid[NODE]}" ;;
    *) echo "unexpected: systemctl $*"; exit 1 ;;
  esac
}

launch() {
  rm -f node$NODE/log
  weir server node$NODE/etc/weir/server.properties > node$NODE/log 2>&1 &
  pid[NODE]=$!
}

await_serving() { until grep -qs msg=serving node$NODE/log; do kill -0 "${pid[NODE]}"; sleep 0.2; done; }

# configure ROLES writes the file of machine NODE.
configure() {
  local listeners=PLAINTEXT://127.0.0.$NODE:$BROKER_PORT
  [ "$1" = broker ] || listeners+=,CONTROLLER://127.0.0.$NODE:$CONTROLLER_PORT
  mkdir -p node$NODE/etc/weir
  cat > node$NODE/etc/weir/server.properties <<EOF
process.roles=$1
node.id=$NODE
log.dirs=$PWD/node$NODE/var/lib/weir/data
listeners=$listeners
controller.listener.names=CONTROLLER
controller.quorum.bootstrap.servers=127.0.0.1:$CONTROLLER_PORT,127.0.0.2:$CONTROLLER_PORT,127.0.0.3:$CONTROLLER_PORT
min.insync.replicas=2
EOF
}

stop_all() { for NODE in 1 2 3; do systemctl stop weir; done; }

start_all() {
  for NODE in 1 2 3; do launch; done
  for NODE in 1 2 3; do await_serving; done
}

SERVERS=127.0.0.1:$BROKER_PORT,127.0.0.2:$BROKER_PORT,127.0.0.3:$BROKER_PORT
NODE=1
configure broker,controller
weir storage format -c node1/etc/weir/server.properties -t "$(weir storage random-uuid)" --standalone
systemctl start weir
eval "$(grep '^CLUSTER_ID=' <<< "$PAGE")"

for NODE in 2 3; do
  configure broker,controller
  follow 'Add a controller' 1
done

weir topics -b $SERVERS --create --topic orders --partitions 2 --replication-factor 2
seq 100 | weir console-producer -b $SERVERS --topic orders
follow 'Move replicas or change the replication factor' 1
weir console-consumer -b $SERVERS --topic orders --group billing --from-beginning --max-messages 100 | wc -l
weir topics -b $SERVERS --describe --topic __consumer_offsets | sed -n 1p

for NODE in 1 2 3; do
  follow 'Rolling restart' 1
  follow 'Rolling restart' 2
done

NODE=4
configure broker
follow 'Add a broker' 1

# Add, replace and remove a disk.
follow 'Rolling restart' 1
sed -i "s|^log.dirs=.*|&,$PWD/node4/data/weir|" node4/etc/weir/server.properties
follow 'Replace a disk' 1
follow 'Add a disk' 1

follow 'Rolling restart' 1
mv node4/data/weir old-disk
follow 'Replace a disk' 1

follow 'Rolling restart' 1
sed -i "s|,$PWD/node4/data/weir||" node4/etc/weir/server.properties
follow 'Rolling restart' 2

# Replace and remove a broker.
follow 'Rolling restart' 1
mv node4 old-broker
configure broker
follow 'Replace a disk' 1
follow 'Remove a broker' 1

NODE=3
follow 'Replace or remove a controller' 1
mv node3/var/lib/weir/data old-controller
follow 'Replace or remove a controller' 2

stop_all
start_all
until weir cluster health -b $SERVERS; do sleep 1; done
weir console-consumer -b $SERVERS --topic orders --from-beginning --max-messages 100 | sort -n | tail -1
weir consumer-groups -b $SERVERS --describe --group billing
stop_all
