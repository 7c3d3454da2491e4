package metrics

import (
	"math"

	"weir/internal/common/base/escape"
	"weir/internal/node/measure/capacity"
)

var capacityTable = [...]desc{
	{"weir_disk_size_bytes", "The size of a log directory's volume.", []string{"dir"}},
	{"weir_disk_free_bytes", "The free space on a log directory's volume.", []string{"dir"}},
	{
		"weir_disk_full_in_seconds", "The time until a log directory refuses records; absent unless that is forecast.",
		[]string{"dir"},
	},
}

// RegisterCapacity exports what f returns at each scrape, also while a disk is hung. f must not block.
func (r *Registry) RegisterCapacity(f func() capacity.Report) {
	r.showAlways(capacityTable[:], func(e emitter) {
		for _, d := range f().Dirs {
			if d.Total == 0 {
				continue
			}
			dir := escape.Name(d.Path)
			e.gauge("weir_disk_size_bytes", d.Total, dir)
			e.gauge("weir_disk_free_bytes", d.Free, dir)
			if d.FullInMs > 0 {
				e.gauge("weir_disk_full_in_seconds", int64(math.Ceil(d.FullIn().Seconds())), dir)
			}
		}
	})
}
