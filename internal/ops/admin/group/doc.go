// Package group is what commands, the doctor and the console share: what a group is and what it has committed,
// which partitions are meant, and to where their offsets are to go.
//
//	partition.go  the order of partitions
//	consumer.go   consumer groups of both protocols: state, members, assignments
//	offsets.go    first and last offsets of partitions, and those of times; what groups have committed
//	scope.go      --topic t:0,1 and --all-topics
//	target.go     --to-earliest, --shift-by and the other ways to say where offsets go
//	change.go     changes a group of any type that has no members;  reset.go, deletion.go  with a preview
//	blocked.go    where a group waits for a transaction
//	list.go       lists of groups
//	crowds.go     very many groups with generated ids;  activity.go  which groups are in use
//	share.go      share groups: members, start offsets and lag
//	streams.go    streams groups, and internal topics of Kafka Streams applications
//	survey.go     members and offsets of many groups of any type;  lag.go  their lag
//	times.go      their first unread records;  allowance.go  how much may be fetched for that
package group
