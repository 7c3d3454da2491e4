// Package protection tests protected topics and the rules for topics on real nodes. With WEIR_INTEROP=1, it also runs
// Apache Kafka's tools, and starts Apache Kafka and the last release without these features on the stored state.
package protection
