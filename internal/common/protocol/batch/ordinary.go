package batch

// passOrdinary passes over the records at the head of b that are small, whole, in their place and within the topic's rules,
// and returns how many bytes they take. These are nearly all records ever produced, and they are looked at without being
// stored. It refuses nothing: the record at which it stops is for parse and check to judge.
func (v *validator) passOrdinary(b []byte) (used int) {
	if v.from == LogAppendTime {
		return 0
	}
	p, base, count := v.p, v.b.BaseTimestamp(), v.b.Count()
	for v.index < count {
		size, at := shortVarint(b, used)
		end := at + size
		timeDelta, at := shortVarint(b, at+1) // behind the attributes
		offsetDelta, at := shortVarint(b, at)
		fieldsAt := at
		key, keyAt := shortVarint(b, at)
		value, valueAt := shortVarint(b, keyAt+max(key, 0))
		headersAt := valueAt + max(value, 0)
		headers, at := shortVarint(b, headersAt)
		for ; headers > 0 && at < end; headers-- {
			var n int
			if n, at = shortVarint(b, at); n < 0 {
				return used
			}
			n, at = shortVarint(b, at+n)
			at += max(n, 0)
		}
		timestamp := base + int64(timeDelta)
		whole := headers == 0 && at == end && end <= len(b)
		if !whole || size > v.maxRecord || offsetDelta != int(v.index) || key < 0 && p.Compacted || p.outOfRange(timestamp) {
			break
		}
		if ids := v.passing; ids != nil {
			passes := ids.Key.covers(b, keyAt, key) && ids.Value.covers(b, valueAt, value)
			if !passes || headersAt+1 < end && mayHaveSchemaHeaders(b, headersAt) {
				v.inspectOrdinary(b[fieldsAt:end])
			}
		}
		v.count(timestamp)
		used = end
	}
	return used
}

// shortVarint reads a zigzag varint of one or two bytes at b[at:]. When there is none, next lies beyond b's end, and so does
// that of every read from there.
func shortVarint(b []byte, at int) (v, next int) {
	switch {
	case at < len(b) && b[at] < 0x80:
		v, next = int(b[at]), at+1
	case at+1 < len(b) && b[at+1] < 0x80:
		v, next = int(b[at]&0x7f)|int(b[at+1])<<7, at+2
	default:
		next = len(b) + 1
	}
	return v>>1 ^ -(v & 1), next
}
