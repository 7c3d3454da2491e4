package groupruntime

import (
	"context"
	"sync"

	"weir/internal/node/coordinator"
	"weir/internal/node/coordinator/group"
	"weir/internal/node/metadata/image"
)

// surveyor finds out which partitions are empty. The surveys of all groups that wait share one round of requests.
type surveyor struct {
	o     Options
	image func() *image.Image
	job   *coordinator.Job

	mu         sync.Mutex
	partitions []image.PartitionID
	waiting    []func(map[image.PartitionID]int64)
}

func newSurveyor(o Options, current func() *image.Image) *surveyor {
	s := &surveyor{o: o, image: current}
	s.job = coordinator.NewJob(o.Clock, 0, s.runRound, nil)
	return s
}

// ask has done called with the results, as group.Core.FinishSurvey takes them. done must not block or modify them.
func (s *surveyor) ask(partitions []image.PartitionID, done func(map[image.PartitionID]int64)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.partitions, s.waiting = append(s.partitions, partitions...), append(s.waiting, done)
	s.job.Wake()
}

func (s *surveyor) runRound(ctx context.Context) error {
	s.mu.Lock()
	partitions, waiting := s.partitions, s.waiting
	s.partitions, s.waiting = nil, nil
	s.mu.Unlock()

	results := s.findEmpty(ctx, partitions)
	for _, done := range waiting {
		done(results)
	}
	return nil
}

// findEmpty asks for the ends first. A log that then starts at its former end has no record from before.
func (s *surveyor) findEmpty(ctx context.Context, partitions []image.PartitionID) map[image.PartitionID]int64 {
	img := s.image()
	ends := s.o.askLeaders(ctx, img, partitions, chooseLogEnd)
	results := map[image.PartitionID]int64{}
	var written []image.PartitionID
	for _, id := range partitions {
		switch end, isAnswered := ends[id]; {
		case img.IsCopyByID(id.Topic): // old records may yet arrive
			results[id] = group.HasRecords
		case isAnswered && end == 0:
			results[id] = 0
		case isAnswered:
			written = append(written, id)
		}
	}
	for id, start := range s.o.askLeaders(ctx, img, written, chooseLogStart) {
		results[id] = group.HasRecords
		if start >= ends[id] {
			results[id] = start
		}
	}
	return results
}
