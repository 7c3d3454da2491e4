package bench

// writePauses is the second half of the manual's performance page. Its figures are copied from the output of the commands that
// it names; whoever measures them again updates the commits too. ´ stands for a backquote.
const writePauses = `
## Write pauses after a failure

A pause is the longest time without an acknowledgement on any partition. All times are in seconds, and were measured on two cores.
They are older than the figures above: each table names the commit at which it was recorded.

### The cluster's own time

| fault | Weir, median / worst of 10 | Apache Kafka 4.3.1 |
|---|---:|---:|
| killed process | 0.10 / 0.15 | 10.9 / 13.6 |
| frozen process | 0.87 / 0.95 | 10.2 / 11.2 |
| dead machine | 0.85 / 1.55 | 10.5 / 12.7 |
| one-way network cut | 1.42 / 2.23 | 18.9 / over 20 |
| leader cut off from its followers | 2.22 / 2.25 | over 20 / over 20 |
| hung disk | 3.02 / 3.10 | 16.9 / over 20 |
| full disk | 0.50 / 0.60 | 10.7 / 14.6 |
| disk with 0.6 or 1 s per operation, until writes are steady | 2.5 / 3.8 | not measured |

Commit 95703af, ´make bench-faults´. Three nodes with default settings each have a network namespace and a file system, and four such
clusters run at a time. Every second run hits the quorum leader, and a fault ends after 20 s. The client offers a record to every broker
each 50 ms, so no client timeout is included. Afterwards every acknowledged record is read back.

The worst run of the dead machine is above [the target](../operate/failures.md#what-each-failure-costs). Weir's timeouts grow with the
delays that it observes, so a busy host fails over later.

### With stock clients

A real client adds its own timeouts. When a machine dies, they decide the pause unless you
[shorten them](../use/clients.md#fail-over-quickly).

| client | killed process, defaults, best / worst of 4 | dead machine, defaults, worst of 2 | dead machine, short timeouts, median / worst of 10 |
|---|---:|---:|---:|
| Java 4.3.1 producer | 0.02 / 0.07 | 30 | 1.0 / 1.0 |
| Java 4.3.1 consumer | not measured | 30 | 1.0 / 1.0 |
| librdkafka 2.16 producer | 0.06 / 0.39 | 61 | 0.9 / 1.0 |
| librdkafka 2.16 consumer | not measured | 62 | 1.4 / 1.7 |
| franz-go producer | 0.03 / 0.07 | 50 | 1.8 / 2.1 |
| franz-go consumer | not measured | 15 | 1.2 / 1.6 |

Commit 5998726, on Weir. ´make bench-limits´ kills the process, on an idle machine. ´make bench-faults´ makes one of three nodes drop all
packets, with six partitions and consumers in a classic group. Transactional producers were not measured.
`
