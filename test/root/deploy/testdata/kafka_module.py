"""Writes and reads a record with the Kafka module of Testcontainers, in its ZooKeeper and KRaft modes."""
import subprocess

from testcontainers.community.kafka import KafkaContainer

for container in KafkaContainer("weir"), KafkaContainer("weir:7.9.0").with_kraft():
    with container as kafka:
        kcat = ["kcat", "-b", kafka.get_bootstrap_server(), "-t", "orders"]
        subprocess.run(kcat + ["-P"], input=b"hello", check=True, timeout=60)
        record = subprocess.check_output(kcat + ["-C", "-c", "1"], timeout=60)
        assert record == b"hello\n", record
        log = b"".join(kafka.get_logs()).decode().lower()
        assert "not found" not in log and "permission denied" not in log, log
