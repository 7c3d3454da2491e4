package config

// MigrationAdvice is the way from a cluster that runs on ZooKeeper to Weir.
const MigrationAdvice = "To keep that cluster, convert each of its brokers and ZooKeeper servers with weir adopt " +
	"(docs/operate/migration.md, \"From ZooKeeper mode\"). " +
	"For a new cluster, run Weir's zookeeper-server-start.sh and brokers on empty directories"

// IsRetired reports whether a key belongs to ZooKeeper mode or has been removed from Apache Kafka.
func IsRetired(key string) bool {
	_, zooKeeper := zooKeeperKeys()[key]
	_, removed := removedKeys()[key]
	return zooKeeper || removed
}

// zooKeeperKeys lists a ZooKeeper-mode broker's own keys. The value is why a broker that joins through zookeeper.connect
// cannot start with the key set to true, or "".
func zooKeeperKeys() map[string]string {
	m := map[string]string{
		keyConnect:                            "",
		keyGenerateID:                         "",
		keyReservedID:                         "",
		"zookeeper.metadata.migration.enable": "Weir does not migrate from a running ZooKeeper. " + MigrationAdvice,
		"zookeeper.set.acl":                   "znodes have no ACLs of their own in Weir; use Kafka's ACLs (docs/operate/security.md)",
		"zookeeper.ssl.client.enable":         "Weir's ZooKeeper listener has no TLS; set process.roles and secure the controller listener instead",
	}
	for _, k := range []string{
		"connection.timeout.ms", "session.timeout.ms", "max.in.flight.requests",
		"clientCnxnSocket", "ssl.keystore.location", "ssl.keystore.password", "ssl.keystore.type",
		"ssl.truststore.location", "ssl.truststore.password", "ssl.truststore.type", "ssl.protocol",
		"ssl.enabled.protocols", "ssl.cipher.suites", "ssl.endpoint.identification.algorithm", "ssl.crl.enable",
		"ssl.ocsp.enable", "sync.time.ms",
	} {
		m["zookeeper."+k] = ""
	}
	return m
}

// removedKeys lists keys that earlier versions of Kafka knew and 4.x ignores, with the reason. They are warned about.
func removedKeys() map[string]string {
	const (
		format   = "records are always stored in the newest format (message format v2)"
		protocol = "the finalized metadata.version rules what nodes speak; raise it with `weir features upgrade`"
	)
	return map[string]string{
		"log.message.format.version":              format,
		"log.message.downconversion.enable":       "old fetch versions are always converted",
		"log.message.timestamp.difference.max.ms": "write log.message.timestamp.before.max.ms and log.message.timestamp.after.max.ms instead",
		"inter.broker.protocol.version":           protocol,
		"control.plane.listener.name":             "requests between nodes use controller.listener.names and inter.broker.listener.name",
		"controlled.shutdown.max.retries":         "a node asks for its controlled shutdown until it is granted",
		"controlled.shutdown.retry.backoff.ms":    "a node asks for its controlled shutdown until it is granted",
		"offsets.commit.required.acks":            "offset commits always wait for all in-sync replicas",
		"leader.imbalance.per.broker.percentage":  "every partition goes back to its preferred leader",
		"host.name":                               "write listeners=PLAINTEXT://<host>:9092 instead",
		"port":                                    "write listeners=PLAINTEXT://:<port> instead",
		"advertised.host.name":                    "write advertised.listeners=PLAINTEXT://<host>:9092 instead",
		"advertised.port":                         "write advertised.listeners=PLAINTEXT://<host>:<port> instead",
		"quota.producer.default":                  "set quotas with `weir configs --entity-type clients` instead",
		"quota.consumer.default":                  "set quotas with `weir configs --entity-type clients` instead",
		"password.encoder.secret":                 "it protected passwords in ZooKeeper",
		"password.encoder.old.secret":             "it protected passwords in ZooKeeper",
		"password.encoder.keyfactory.algorithm":   "it protected passwords in ZooKeeper",
		"password.encoder.cipher.algorithm":       "it protected passwords in ZooKeeper",
		"password.encoder.key.length":             "it protected passwords in ZooKeeper",
		"password.encoder.iterations":             "it protected passwords in ZooKeeper",
		"auto.include.jmx.reporter":               "metrics are served by weir.metrics.listener",
		"group.coordinator.new.enable":            "there is only one group coordinator",
		"group.share.enable":                      "the finalized feature share.version rules it",
	}
}
