// Package assignor distributes partitions over the members of a consumer group: the
// server-side assignors uniform and range of KIP-848.
//
// Both give each partition of a topic to exactly one of its subscribers.
//
// uniform looks at how many partitions a member has of all topics:
//   - If all subscribe to the same topics, these numbers differ by at most 1. A member
//     loses a partition only when it has more than its part (uniform.go).
//   - Otherwise they are as even as the subscriptions allow: no member can pass a
//     partition, directly or along a chain of members, to one that has at least two
//     fewer. Of all such assignments the result is one that takes the fewest partitions
//     from their previous owners, so a balanced one stays as it is. mixed.go states this
//     as a minimum-cost flow problem and balance.go solves it.
//
// range looks at each topic by itself: its subscribers get one range of partitions
// each, whose lengths differ by at most 1 and the longer of which come first. The
// order of members is the same for every topic, so that partitions with the same
// number come together at one member if the topics are equally large and have the
// same subscribers. What members had before does not matter (ranges.go).
//
// Results depend only on the ids of members and topics, not on their order in the input. range gives the same result
// as Apache Kafka. uniform may choose other owners, but does not move a balanced assignment, whoever computed it.
package assignor
