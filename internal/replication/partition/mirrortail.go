package partition

// TailBeyondCut returns the offset at which an ended mirror was cut, if the log ends with mirrored records beyond it. Only a
// replica that was out of sync at the cut can have them. The replica must have no role.
func (r *Replica) TailBeyondCut() (from int64, ok bool) {
	t, log := r.Mirror(), r.Log()
	if t == nil {
		return 0, false
	}
	cut, ok := r.cutOf(t.Cuts)
	end := log.LogEnd()
	return cut.Offset, ok && end > max(cut.Offset, log.LogStart()) && isMirrored(log, end-1, cut)
}

// DropTail removes the records from an offset on, with the whole batch that holds it. The replica must have no role.
func (r *Replica) DropTail(from int64) error {
	r.role.RLock() // or SwapLog might bring the records back
	to, err := batchStart(r.Log(), from)
	if err == nil {
		err = r.Log().DropFrom(to)
	}
	r.role.RUnlock()
	if err != nil {
		r.report(err)
	}
	return err
}
