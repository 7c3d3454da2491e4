package dirs

import (
	"slices"

	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
)

// listSegments returns the listings of the logs in d that have closed segments.
func (d *Dir) listSegments() map[string]storage.Listing {
	d.mu.Lock()
	defer d.mu.Unlock()
	listings := map[string]storage.Listing{}
	for p, e := range d.current {
		if bases := e.log.ClosedSegments(); len(bases) > 0 {
			listings[p.String()] = storage.Listing{Segments: bases, Cleaned: d.cleaned[p]}
		}
	}
	return listings
}

// saveListings covers the time from the start to the first log start checkpoint.
func (d *Dir) saveListings() error {
	d.writeMu.Lock()
	defer d.writeMu.Unlock()
	inv := d.saved
	inv.Listings, inv.Learned = d.listSegments(), d.listLearned()
	return d.updateInventory(inv)
}

// withdrawListings makes sure that the inventory names no segment of p but the remaining ones. A checkpoint has usually done
// that within file.delete.delay.ms. If not, all listings go until the next one, so that deletions in many logs cost one write.
func (d *Dir) withdrawListings(p checkpoint.TopicPartition, remaining []int64) error {
	d.writeMu.Lock()
	defer d.writeMu.Unlock()
	for _, base := range d.saved.Listings[p.String()].Segments {
		if _, remains := slices.BinarySearch(remaining, base); !remains {
			inv := d.saved
			inv.Listings = nil
			return d.updateInventory(inv)
		}
	}
	return nil
}
