package adopt

// Caution adds a result of the server's check that does not stop the step.
func (r *Report) Caution(err error) {
	r.add(Risk, "the cluster may not serve with this file", "%v", err)
}
