package replicaverification

import (
	"fmt"
	"strings"
	"testing"

	"weir/internal/common/protocol/batch"
	"weir/internal/ops/admin/client"
)

// logOf has a batch for each word and in it a record for each letter.
func logOf(words string) []byte {
	var out []byte
	var offset int64
	for _, word := range strings.Fields(words) {
		b := batch.NewBuilder(batch.NewOptions())
		for _, letter := range []byte(word) {
			b.Append(0, nil, []byte{letter}, nil)
		}
		built := b.Build()
		built.SetBaseOffset(offset)
		out, offset = append(out, built...), built.NextOffset()
	}
	return out
}

func TestCompare(t *testing.T) {
	whole := logOf("ab cd e")
	rotten := logOf("ab cd e")
	rotten[len(rotten)-2]++
	for name, c := range map[string]struct {
		follower    replica
		offset, lag int64
		said        string
	}{
		"equal":         {replica{records: whole, highWatermark: 5}, 5, 0, ""},
		"behind":        {replica{records: logOf("ab"), highWatermark: 2}, 2, 3, ""},
		"silent":        {replica{}, 0, 5, ""},
		"cut":           {replica{records: whole[:len(whole)-3], highWatermark: 5}, 4, 1, ""},
		"uncommitted":   {replica{records: logOf("ab xy"), highWatermark: 2}, 2, 3, ""},
		"other records": {replica{records: logOf("ab xy e"), highWatermark: 5}, 5, 0, "t-0 has unmatched checksum at offset 3"},
		"flipped bit":   {replica{records: rotten, highWatermark: 5}, 5, 0, "t-0 has unmatched checksum at offset 4"},
		"other batches": {replica{records: logOf("ab cde"), highWatermark: 5}, 2, 3, "replica 1's offset 3 doesn't match replica 0's offset 4"},
	} {
		t.Run(name, func(t *testing.T) {
			p := partition{name: client.Partition{Topic: "t"}, replicas: []*replica{{broker: 1, records: whole, highWatermark: 5}, &c.follower}}
			said := ""
			if err := p.compare(func(format string, args ...any) { said += fmt.Sprintf(format, args...) }); err != nil {
				said += err.Error()
			}
			if p.offset != c.offset || p.lag() != c.lag || !strings.Contains(said, c.said) || c.said == "" && said != "" {
				t.Errorf("offset %d, lag %d, said %q; want %d, %d, %q", p.offset, p.lag(), said, c.offset, c.lag, c.said)
			}
		})
	}
}
