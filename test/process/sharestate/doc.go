// Package sharestate compares the share coordinator with Apache Kafka's, by raw requests.
//
// testdata/requests.txt holds requests, each followed by Apache Kafka's response; Weir must respond alike. With
// WEIR_INTEROP=1 both systems also run random requests, and each loads the directory that the other wrote.
//
//	go test ./test/process/sharestate -run Kafka -rewrite    record the responses again
package sharestate
