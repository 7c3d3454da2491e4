package dirs

import (
	"slices"

	"weir/internal/storage"
	"weir/internal/storage/checkpoint"
)

// listSegments returns the listings of the logs in d that have closed segments.
func (s *Set) listSegments(d *Dir) map[string]storage.Listing {
	s.mu.Lock()
	defer s.mu.Unlock()
	listings := map[string]storage.Listing{}
	for p, e := range s.current {
		if e.dir != d {
			continue
		}
		if bases := e.log.ClosedSegments(); len(bases) > 0 {
			listings[p.String()] = storage.Listing{Segments: bases, Cleaned: d.cleaned[p]}
		}
	}
	return listings
}

// saveListings covers the time from the start to the first log start checkpoint.
func (s *Set) saveListings(d *Dir) error {
	d.writeMu.Lock()
	defer d.writeMu.Unlock()
	inv := d.saved
	inv.Listings, inv.Learned = s.listSegments(d), s.listLearned(d)
	return s.updateInventory(d, inv)
}

// withdrawListings makes sure that the inventory names no segment of p but the remaining ones. A checkpoint has usually done
// that within file.delete.delay.ms. If not, all listings go until the next one, so that deletions in many logs cost one write.
func (s *Set) withdrawListings(d *Dir, p checkpoint.TopicPartition, remaining []int64) error {
	d.writeMu.Lock()
	defer d.writeMu.Unlock()
	for _, base := range d.saved.Listings[p.String()].Segments {
		if _, remains := slices.BinarySearch(remaining, base); !remains {
			inv := d.saved
			inv.Listings = nil
			return s.updateInventory(d, inv)
		}
	}
	return nil
}
