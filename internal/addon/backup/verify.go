package backup

import (
	"cmp"
	"context"
	"slices"
	"sync"
)

// Finding is a missing or damaged object.
type Finding struct {
	*Damage
	// Topic is empty for an object of a point itself.
	Topic     string
	Partition int32
	// From and To enclose the lost offsets, together with those of damaged neighbours. To is the first after them.
	From, To int64
	// Points are those that need the object.
	Points []int64

	chunk chunkID
}

// Verification is the result of Verify.
type Verification struct {
	// Points were checked, and still existed afterwards.
	Points   []int64
	Bytes    int64
	Findings []*Finding
}

// checkedSeries says how far a series of chunks has been read.
type checkedSeries struct {
	log Log // of the last point
	// marks are where reading can continue: after the sealed chunks, and after each chunk of the tail.
	marks    []mark
	findings []*Finding
	damaged  map[string]bool // the keys of the findings
}

type mark struct {
	chunk  int64
	before State
}

// advanceTo drops the marks behind chunks that a later point's log has replaced.
func (s *checkedSeries) advanceTo(l Log) {
	shared := s.log.findTail()
	for shared < s.log.Next && l.has(s.log.identify(shared)) {
		shared++
	}
	s.marks = slices.DeleteFunc(s.marks, func(m mark) bool { return m.chunk > min(shared, l.Next) })
	s.log = l
}

type verifier struct {
	Verification
	repository *Repository
	// series are those of the last readable point, because a dropped one never returns.
	series map[string]*checkedSeries

	mu         sync.Mutex // guards Bytes, and the calls of onProgress
	onProgress func(bytes int64)
}

// Verify reads some points, given in rising order, and each of their chunks once. It needs no lock.
func (r *Repository) Verify(ctx context.Context, numbers []int64, onProgress func(bytes int64)) (Verification, error) {
	v := &verifier{repository: r, onProgress: onProgress}
	for _, number := range numbers {
		if err := v.checkPoint(ctx, number); err != nil {
			return Verification{}, err
		}
	}
	// Expire deletes a point before its chunks, so whatever it took meanwhile belongs to points that are gone by now.
	remaining, err := r.listNumbers(ctx)
	if err != nil {
		return Verification{}, err
	}
	hasExpired := func(number int64) bool {
		_, found := slices.BinarySearch(remaining, number)
		return !found
	}
	v.Points = slices.DeleteFunc(slices.Clone(numbers), hasExpired)
	for _, f := range v.Findings {
		f.Points = slices.DeleteFunc(f.Points, hasExpired)
	}
	v.Findings = slices.DeleteFunc(v.Findings, func(f *Finding) bool { return len(f.Points) == 0 })
	return v.Verification, nil
}

func (v *verifier) checkPoint(ctx context.Context, number int64) error {
	damaged, err := v.repository.CheckPoint(ctx, number)
	if err != nil {
		return err
	}
	for _, damage := range damaged {
		v.Findings = append(v.Findings, &Finding{Damage: damage, Points: []int64{number}})
	}
	p, err := v.repository.ReadPoint(ctx, number)
	if AsDamage(err) != nil { // it was found above, or has expired since
		return nil
	}
	if err != nil {
		return err
	}
	return v.checkLogs(ctx, p)
}

func (v *verifier) checkLogs(ctx context.Context, p *Point) error {
	var readers []*Reader
	var series []*checkedSeries
	byName := map[string]*checkedSeries{}
	for _, t := range p.Topics {
		t.point = 0 // Verify goes on after a point has expired
		for _, l := range t.Logs {
			name := seriesName(&t, l)
			s := cmp.Or(v.series[name], &checkedSeries{damaged: map[string]bool{}})
			byName[name] = s
			series = append(series, s)
			readers = append(readers, v.repository.NewReader(&t, l))
		}
	}
	v.series = byName
	err := v.repository.runParallel(ctx, len(readers), func(ctx context.Context, i int) error {
		return v.readChunks(ctx, readers[i], series[i])
	})
	for i, s := range series {
		for _, f := range s.findings {
			if len(f.Points) == 0 {
				v.Findings = append(v.Findings, f)
			}
			if readers[i].log.has(f.chunk) {
				f.Points = append(f.Points, p.Number)
			}
		}
	}
	return err
}

func (v *verifier) readChunks(ctx context.Context, reader *Reader, s *checkedSeries) error {
	buf, ok := v.repository.buffers.Get().(*Buffer)
	if !ok {
		buf = new(Buffer)
	}
	defer v.repository.buffers.Put(buf)
	l := reader.log
	if l.FirstFrom > 0 && l.FirstFrom != s.log.FirstFrom {
		if err := v.readPiece(ctx, reader, s, buf); err != nil {
			return err
		}
	}
	s.advanceTo(l)
	for _, m := range s.marks {
		if m.chunk > reader.chunk {
			reader.chunk = m.chunk
			reader.before = m.before
		}
	}
	for reader.chunk < l.Next {
		if err := v.readPiece(ctx, reader, s, buf); err != nil {
			return err
		}
		if reader.chunk <= l.findTail() {
			s.marks = s.marks[:0]
		}
		s.marks = append(s.marks, mark{chunk: reader.chunk, before: reader.before})
	}
	return nil
}

func (v *verifier) readPiece(ctx context.Context, reader *Reader, s *checkedSeries, buf *Buffer) error {
	position := reader.chunk
	piece, err := reader.readPiece(ctx, buf)
	if err != nil {
		return err
	}
	if piece.Gap == nil {
		v.countBytes(len(piece.Entries))
		return nil
	}
	for i, damage := range piece.Gap.Objects {
		if s.damaged[damage.Key] {
			continue
		}
		s.damaged[damage.Key] = true
		s.findings = append(s.findings, &Finding{
			Damage: damage, Topic: reader.topic.Name, Partition: reader.log.Partition,
			From: piece.Gap.From, To: piece.Gap.To, chunk: reader.log.identify(position + int64(i)),
		})
	}
	return nil
}

func (v *verifier) countBytes(bytes int) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.Bytes += int64(bytes)
	v.onProgress(v.Bytes)
}
