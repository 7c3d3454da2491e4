# A user's start script, which needs a real shell.
set -euo pipefail
ulimit -n 4096
date | tr -d ' ' > /app/started

/etc/kafka/docker/run &
node=$!
trap 'kill $node; wait $node; echo "the trap ran"; exit 0' SIGTERM

cub kafka-ready -b localhost:9092 1 60
echo orders | xargs kafka-topics.sh --bootstrap-server localhost:9092 --create --topic
wait $node
