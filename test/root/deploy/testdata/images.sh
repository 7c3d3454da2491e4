# The image named weir under Docker.

show_logs() {
  for id in $(docker ps -aq); do docker logs --tail 30 "$id"; done
}

start_over() {
  docker ps -aq | quietly xargs -r docker rm -f
  quietly docker volume prune -af
  rm -rf /mnt/data
}

build_image() {
  quietly docker import essential.tar local-base
  quietly docker import -c 'ENV PATH=/usr/local/go/bin:/usr/bin GOPROXY=off GOGC=400' go.tar local-go
  quietly docker build --network none --build-arg GO_IMAGE=local-go --build-arg BASE_IMAGE=local-base \
    --build-arg "VERSION=$version" -t weir source
}

# start_node takes the arguments of docker run.
start_node() {
  quietly docker run -d --name node "$@"
  await prints 'Kafka Server started' docker logs node
}

stop_node() {
  quietly docker stop node
  prints '^0$' docker wait node
}

remove_node() { quietly docker rm -f node; }
refused() { fails timeout 60 docker run --rm "$@" 2>&1; }
volume_path() { docker volume inspect -f '{{.Mountpoint}}' "$1"; }

named_volume() {
  start_node -p 127.0.0.1:9092:9092 -v weir:/var/lib/kafka/data weir
  round_trip 9092
  prints "$version" docker exec node weir version
  quietly docker exec node sh -ec 'nc -z localhost 9092; echo > /dev/tcp/localhost/9092
    cub kafka-ready -b localhost:9092 1 60
    kafka-topics --bootstrap-server localhost:9092 --list | grep -x orders
    test -s /usr/share/weir/THIRD-PARTY-LICENSES; test -s /etc/ssl/certs/ca-certificates.crt'
  remove_node
  start_node -p 127.0.0.1:9092:9092 -v weir:/var/lib/kafka/data --read-only --cap-drop ALL weir
  read_record 9092
  stop_node
  prints '^1000:1000$' stat -c %u:%g "$(volume_path weir)/.kafka_cleanshutdown"
}

bitnami() {
  local options=(--env-file bitnami.env -p 9092:9092 -v bitnami:/bitnami)
  start_node "${options[@]}" weir
  round_trip 9092
  prints 'PartitionCount: 2' docker exec node /opt/bitnami/kafka/bin/kafka-topics.sh \
    --bootstrap-server localhost:9092 --describe --topic orders
  remove_node
  prints '^cluster.id=abcdefghijklmnopqrstug$' cat "$(volume_path bitnami)/kafka/data/meta.properties"

  # Bitnami's own image writes as user 1001.
  chown -R 1001:0 "$(volume_path bitnami)"
  prints 'sudo chown -R 1000:1000' refused "${options[@]}" weir
  start_node "${options[@]}" --user 1001:0 weir
  read_record 9092
}

bitnami_users() {
  prints KAFKA_CLIENT_USERS refused --env-file bitnami.env -e KAFKA_CLIENT_USERS=app -e KAFKA_CLIENT_PASSWORDS=pw weir
}

registry_service() {
  out=$(refused -e SCHEMA_REGISTRY_HOST_NAME=registry -e SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS=kafka:9092 weir)
  prints 'network alias' echo "$out"
  start_node -p 8081:8081 -e "$(grep -oE 'KAFKA_WEIR_REGISTRY_LISTENER=\S+' <<< "$out")" weir
  await prints '"id":1' curl -fsS --json '{"schema": "\"string\""}' http://127.0.0.1:8081/subjects/orders/versions
}

mount_of_root() {
  hint=$(refused -v /mnt/data:/var/lib/kafka/data weir | grep -o 'sudo chown [^`]*')
  bash -ec "${hint/DIRECTORY/\/mnt/data}"
  start_node -p 9092:9092 -v /mnt/data:/var/lib/kafka/data weir
  round_trip 9092
  test -d /mnt/data/orders-0
}

other_user() {
  hint=$(refused --user 1001:1001 -v weir:/var/lib/kafka/data weir | grep -oE -- '--user [0-9:]+')
  start_node $hint -p 9092:9092 -v weir:/var/lib/kafka/data weir
  round_trip 9092
}

forwarded_port() {
  local advertised=KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:19092
  start_node -p 19092:9092 -e $advertised weir
  prints 'docker run -p' refused --network host weir weir topic list -b 127.0.0.1:19092
  remove_node
  start_node -p 19092:19092 -e $advertised weir
  round_trip 19092
}

compose() {
  quietly docker compose up --wait
  round_trip 19092
  prints 'isrs: [123],[123],[123]' kcat -L -b 127.0.0.1:29092 -t orders

  # Docker kills a node that takes longer, and its exit code is then 137.
  quietly docker compose stop --timeout 3
  prints '^0 0 0$' echo $(docker wait weir-weir{1,2,3}-1)
  for node in 1 2 3; do
    test -e "$(volume_path weir_weir$node)/.kafka_cleanshutdown"
  done
  quietly fails prints 'controlled shutdown failed' docker compose logs

  quietly docker compose down
  quietly docker compose up --wait
  read_record 39092
}

start_script() {
  quietly docker build --network none -t derived - <<< 'FROM weir
    USER root
    RUN mkdir /app && chown appuser:appuser /app
    USER appuser'
  start_node -p 9092:9092 -v /srv/start.sh:/start.sh:ro -v weir:/var/lib/kafka/data derived bash /start.sh
  await prints 'Created topic orders' docker logs node
  round_trip 9092
  stop_node
  prints '^the trap ran$' docker logs node
  test -e "$(volume_path weir)/.kafka_cleanshutdown"
}

testcontainers() {
  docker tag weir weir:7.9.0
  PYTHONPATH=python TESTCONTAINERS_RYUK_DISABLED=true quietly python3 kafka_module.py
}
