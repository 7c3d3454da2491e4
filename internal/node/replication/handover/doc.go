// Package handover decides when a running broker should give up its partitions, and when it may take them back.
//
//   - link.go: which brokers cannot reach this one, and when to show them that we can reach them
//   - disk.go: whether a directory's disk is hung, very slow or full
//   - plan.go: what to hand over, so that no partition becomes less available
//   - sites.go: which of two sites hands over when they are cut from each other
//   - backoff.go: how long to stay away
//
// Time is counted in Ticks, so a period in which the process did not run counts once however long it was.
// Package watchdog collects the evidence and carries out the plans.
//
// # What causes no early handover
//
//   - A stall of reads alone, or of a single file, because the probe is a write to a file of its own.
//   - A network fault that already exists when one of the two brokers starts. It is left to replica.lag.time.max.ms.
//   - A network fault during which a second broker fails. The broker that is cut off then returns to service, and a
//     preferred election can choose it.
package handover

import "time"

// Ticks is a number of watchdog intervals.
type Ticks int

// Interval is the length of a tick outside simulations.
const Interval = 250 * time.Millisecond
