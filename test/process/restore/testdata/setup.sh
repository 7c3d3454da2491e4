# Starts the live cluster MAIN and its mirror STANDBY, and configures the node SPARE.
MAIN=127.0.0.1:19092 STANDBY=127.0.0.1:19094 SPARE=127.0.0.1:19096
configure() {
  cat > "$1.properties" <<EOF
process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://$2,CONTROLLER://$3
controller.listener.names=CONTROLLER
controller.quorum.bootstrap.servers=$3
log.dirs=$1
weir.remote.storage.url=file://$PWD/bucket
remote.log.manager.task.interval.ms=1000
EOF
}
configure main "$MAIN" 127.0.0.1:19093
configure backup "$STANDBY" 127.0.0.1:19095
configure spare "$SPARE" 127.0.0.1:19097
mkdir bucket
for node in main backup; do
  weir storage format -c $node.properties --standalone -t "$(weir storage random-uuid)"
  weir server $node.properties 2> $node.log &
done
until weir topic list -b "$MAIN" && weir topic list -b "$STANDBY"; do sleep 1; done

weir topic create orders payments -b "$MAIN" -c remote.storage.enable=true -c segment.ms=1000
seq 100 | weir produce payments -b "$MAIN"
seq 100 | weir produce orders -b "$MAIN"
weir mirror -b "$STANDBY" --create --name dr --source-bootstrap-server "$MAIN" --topics '.*'
until weir restore -c spare.properties --topic orders,payments; do sleep 1; done
