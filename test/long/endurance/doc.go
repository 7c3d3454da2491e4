// Package endurance runs every kind of load on one cluster for an hour, while its faults overlap: `make full-endurance`.
//
// The main cluster has five brokers and three controllers, with TLS, SASL, ACLs and tiered storage. It and a cluster of one node
// mirror each other. The run consists of rounds. Each has about half a minute of faults, after which every replica must return to
// its ISR, every load must make progress, and every topic is read again from its start. Broker 1 is never restarted. It is measured
// after each round, and its memory, goroutines and open files must stop growing.
//
// WEIR_ENDURANCE_MINUTES sets the length; growth is judged from 30 minutes on. WEIR_SEED repeats the faults of
// an earlier run, but not their exact timing. The folder test/out/endurance gets the times of the faults, broker 1's profiles, and
// the nodes' logs. WEIR_KEEP=1 also keeps their data.
//
//	endurance_test.go  the rounds and the summary
//	site_test.go       the clusters, their ACLs and their mirror links
//	plan_test.go       which faults a seed chooses, and how many may overlap
//	faults_test.go     what each fault does
//	sequence_test.go   kept, compacted and expiring topics, and their audit by test/harness/load
//	processor_test.go  read-process-write transactions
//	groups_test.go     classic and consumer groups
//	streams_test.go    a streams group
//	churn_test.go      short-lived topics, clients, groups and transactional ids
//	growth_test.go     the measurements and the criterion for growth
//
// The share group is that of test/harness/shareload, and the transactions on a tiered topic are those of test/harness/tierload.
package endurance
