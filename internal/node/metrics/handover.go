package metrics

import (
	"weir/internal/common/base/escape"
	"weir/internal/common/base/tally"
)

// Handover is what a node has found wrong with its disks and links, and what it has done about it.
type Handover struct {
	Disks         map[string]DiskFaults // by directory
	SilentBrokers int
	Active        bool
	Count         int64
}

// DiskFaults has at most one field set.
type DiskFaults struct{ Slow, Hung, Full bool }

var handoverTable = [...]desc{
	{"weir_disk_fault", "1 while the disk of a directory is slow, hung or full.", []string{"dir", "fault"}},
	{"weir_silent_followers", "Unfenced brokers whose fetches do not reach this broker.", noLabels},
	{"weir_handover_active", "1 while this broker has handed over partitions because of a disk or network fault.", noLabels},
	{"weir_handovers_total", "Times that this broker has handed over partitions.", noLabels},
}

// RegisterHandover exports what f returns at each scrape; f must not block. While a disk is hung, a scrape has only the
// process's metrics and those of showAlways, because the other sources take locks that a stuck write may hold.
func (r *Registry) RegisterHandover(f func() Handover) {
	r.showHandover(f)
	r.choose = func() *Registry {
		for _, d := range f().Disks {
			if d.Hung {
				return r.lockFree
			}
		}
		return r
	}
}

// showAlways is show for a source that never waits for a disk.
func (r *Registry) showAlways(table []desc, emit func(emitter)) {
	if r.lockFree == nil {
		r.lockFree = New()
	}
	r.lockFree.show(table, emit)
	r.show(table, emit)
}

func (r *Registry) showHandover(f func() Handover) {
	r.showAlways(handoverTable[:], func(e emitter) {
		h := f()
		for dir, d := range h.Disks {
			dir = escape.Name(dir)
			e.gauge("weir_disk_fault", int64(tally.OneIf(d.Slow)), dir, "slow")
			e.gauge("weir_disk_fault", int64(tally.OneIf(d.Hung)), dir, "hung")
			e.gauge("weir_disk_fault", int64(tally.OneIf(d.Full)), dir, "full")
		}
		e.gauge("weir_silent_followers", int64(h.SilentBrokers))
		e.gauge("weir_handover_active", int64(tally.OneIf(h.Active)))
		e.counter("weir_handovers_total", h.Count)
	})
}
