package batch

// Headers are the headers of a record, validated but still encoded: decoded, they could take 24 times the record's size.
type Headers struct {
	count int32
	raw   []byte
}

// Len returns the number of headers.
func (hs Headers) Len() int { return int(hs.count) }

// All yields the headers in order. Keys and values alias the record.
func (hs Headers) All(yield func(Header) bool) {
	for rest := hs.raw; len(rest) > 0; {
		var h Header
		h.Key, rest, _ = field(rest)
		h.Value, rest, _ = field(rest)
		if !yield(h) {
			return
		}
	}
}
