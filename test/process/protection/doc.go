// Package protection tests protected topics and the rules for topics on real nodes. Without -short, it also runs
// Apache Kafka's tools, and starts Apache Kafka and the last release without these features on the stored state.
package protection
