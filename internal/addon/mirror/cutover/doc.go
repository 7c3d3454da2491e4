// Package cutover ends and reverses mirrors. All progress is stored in the cluster as the states of topics, and each step is a
// compare-and-set, so a run can be interrupted anywhere and repeated, and several can run at once.
//
//	steps.go    the next state of each topic, from one view of the cluster; no I/O
//	reverse.go  which topics can be mirrored back, and from which offsets; no I/O
//	rejoin.go   the same for ended mirrors that go back to their source; no I/O
//	resume.go   the change that lets a paused or stopped topic continue; no I/O
//	report.go   what a run has done, and what a failover may have lost
//	run.go      the loop that reads, decides and writes
package cutover
