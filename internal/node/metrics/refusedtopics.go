package metrics

import "weir/internal/common/base/escape"

var refusedTopicsTable = [...]desc{
	{"weir_disk_refused_topics", "Topics that a nearly full log directory refuses for filling it.", []string{"dir"}},
}

// RegisterRefusedTopics exports what each reports for the log directories at each scrape. It must not block.
func (r *Registry) RegisterRefusedTopics(each func(visit func(dir string, topics []string))) {
	r.show(refusedTopicsTable[:], func(e emitter) {
		each(func(dir string, topics []string) {
			e.gauge("weir_disk_refused_topics", int64(len(topics)), escape.Name(dir))
		})
	})
}
