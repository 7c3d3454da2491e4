package jsonschema

import (
	"bytes"

	"github.com/zeebo/xxh3"

	"weir/internal/addon/registry/schema"
)

const (
	// textCopies covers the text, and either the names that the decoder remembers or the forms of its longest string.
	textCopies = 4
	// bytesPerToken covers a token, and either its entry among an object's names or its hash and its marks.
	bytesPerToken = 48
	// marksPerToken bounds the nested subschemas that keep track of the evaluated members of one large value.
	marksPerToken = 16
	// spareBytes is what even a short record may take for its marks, and for a canonical text.
	spareBytes = 64 << 10
)

// EstimateMemory returns the most bytes that the validation of a record holds at one time.
func EstimateMemory(data []byte) int {
	return textCopies*len(data) + bytesPerToken*estimateTokens(data) + 2*spareBytes
}

// EstimateBacktracking returns the bytes that the patterns of a schema may hold besides: a string's characters as
// numbers, and the stack of the positions to return to.
func EstimateBacktracking(s schema.Schema, data []byte) int {
	const bytesPerRune, bytesPerSlot, slotsPerRune = 4, 8, 32
	if p, ok := s.(*parsed); !ok || len(p.doubtful) == 0 {
		return 0
	}
	return bytesPerRune*len(data) + bytesPerSlot*min(slotsPerRune*len(data), maxBacktrackSlots)
}

// estimateTokens returns at least the number of tokens that a document keeps of the text.
func estimateTokens(data []byte) int {
	most := 1
	for _, before := range []string{",", ":", "[", "{"} {
		most += bytes.Count(data, []byte(before))
	}
	return min(most, len(data)/2+1, maxTokens)
}

// shorten replaces a long canonical text by its hash, because numbers such as 1e300 can make it far longer than the
// record. Equal values still get equal results, and no listed value is so long or begins with a zero byte.
func (d *document) shorten(text []byte) []byte {
	if d.hashBeyond == 0 || len(text) <= d.hashBeyond {
		return text
	}
	hash := xxh3.Hash128(text).Bytes()
	return append(append(text[:0], 0), hash[:]...)
}

// takeMarks returns the marks for that many members, which the caller gives back with dropMarks. If too many are held,
// it spends the budget.
func (e *evaluator) takeMarks(members int) evaluated {
	e.marks += members
	if e.marks > marksPerToken*len(e.tokens)+spareBytes {
		*e.budget = -1
	}
	return make(evaluated, members)
}

func (e *evaluator) dropMarks(seen evaluated) { e.marks -= len(seen) }
