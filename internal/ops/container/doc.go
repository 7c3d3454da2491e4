// Package container holds what compose files and test libraries expect of the images of Kafka and ZooKeeper, beyond the
// KAFKA_* variables that package config reads.
//
//	variables.go the environment, and warnings about the parts of it that cannot work
//	bitnami.go   Bitnami's names for the variables
//	conflicts.go Bitnami's variables that contradict the other settings
//	leftovers.go those that are safe to apply even if they never did
//	security.go  Bitnami's variables that ask for security
//	services.go  the variables of servers that are not Kafka nodes
//	volumes.go   which directory holds the data when no variable names one
//	zookeeper.go the variables of a ZooKeeper service, as the settings of a controller
//	podguard.go  whether a pod would open data that was secured
//	topics.go    KAFKA_CREATE_TOPICS
//	pod.go       the settings of a pod of the Helm chart
//	ready.go     the phrases that scripts wait for in the log
package container
