package handover

// Fault is what is wrong with a disk.
type Fault uint8

// The faults.
const (
	Healthy Fault = iota
	Slow
	Hung
	Full
)

func (f Fault) String() string { return [...]string{"healthy", "slow", "hung", "full"}[f] }

// Stalls reports whether operations on the disk block their callers.
func (f Fault) Stalls() bool { return f == Slow || f == Hung }

// Probe is the outcome of a small synchronous write.
type Probe uint8

// The outcomes.
const (
	NoOutcome Probe = iota // no probe has ended
	Written
	LowSpace // written, but the volume is nearly full
	NoSpace
	Failed // for another reason, which the logs handle when they meet it
)

// Sample is what a directory did during one tick.
type Sample struct {
	Lingering bool  // an operation has been running since before the previous tick
	NoSpace   bool  // an operation failed for lack of space
	Bytes     int64 // transferred by the disk
	Probe     Probe
}

const (
	busyBytes       = 1 << 20 // a disk that transfers this much in a tick is busy, not slow
	busyFactor      = 12      // how many timeouts a probe may take on a busy disk
	probesToRecover = 3
)

// HasRoom reports whether a volume has enough free bytes to take partitions over or back.
func HasRoom(free, total uint64) bool { return free >= min(total/20, 64<<20) }

// Disk judges one directory. A long operation only raises suspicion, since it may be the fsync of a whole segment.
// The verdict needs a probe that is slow too, while the disk transfers next to nothing.
type Disk struct {
	// Timeout is how long a probe may stall before the disk is hung. Two in a row that stall for 40 % of it make the
	// disk slow. With 0 only a full disk is detected.
	Timeout Ticks

	fault   Fault
	probing bool
	age     Ticks // of the running probe
	stalled Ticks // since the probe began or the disk was last busy
	wasSlow bool  // the previous probe
	noSpace bool  // not yet confirmed or refuted by a probe
	good    int   // probes in a row
}

// Fault returns the verdict.
func (d *Disk) Fault() Fault { return d.fault }

// Stalling reports whether the disk is slow or hung, or may soon be found so. Its broker is no successor for another.
func (d *Disk) Stalling() bool { return d.fault.Stalls() || d.wasSlow || d.isSlow() }

func (d *Disk) isSlow() bool { return d.Timeout > 0 && 5*d.stalled >= 2*d.Timeout }

// Step advances the disk by a tick and reports whether to start a probe.
func (d *Disk) Step(s Sample) (probe bool) {
	d.noSpace = d.noSpace || s.NoSpace
	if s.Bytes >= busyBytes {
		d.stalled, d.wasSlow = 0, false
	}
	switch {
	case s.Probe != NoOutcome:
		d.endProbe(s.Probe)
		d.probing = d.wasSlow // otherwise rest for a tick: probes cost a busy disk a journal commit each
	case d.probing:
		d.ageProbe()
		return false
	default:
		d.probing = d.noSpace || d.fault != Healthy || s.Lingering && d.Timeout > 0
	}
	return d.probing
}

func (d *Disk) ageProbe() {
	d.age++
	d.stalled++
	switch {
	case d.Timeout == 0:
	case d.stalled >= d.Timeout || d.age >= busyFactor*d.Timeout:
		d.fault, d.good = Hung, 0
	case d.wasSlow && d.isSlow() && d.fault != Hung:
		d.fault, d.good = Slow, 0
	}
}

func (d *Disk) endProbe(p Probe) {
	d.wasSlow = d.isSlow()
	switch {
	case p == NoSpace || p == LowSpace && (d.noSpace || d.fault == Full):
		d.fault, d.good = Full, 0
	case d.wasSlow:
		d.good = 0
	default:
		// A prompt failure counts too: that directory goes offline, and must not keep the others out of service.
		if d.good++; d.good >= probesToRecover {
			d.fault = Healthy
		}
	}
	d.age, d.stalled, d.noSpace = 0, 0, false
}
