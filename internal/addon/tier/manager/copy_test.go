package manager

import (
	"testing"

	"weir/internal/addon/tier/archive"
)

// weir restore takes the log start from there.
func TestUploadedEpochsBeginAtTheLogStart(t *testing.T) {
	run(t, "", func(r *rig) {
		r.produce()
		r.produce()
		r.check(r.replica.RaiseLogStart(0, 2))
		r.fill(1)
		view, _ := r.View(topicID, 0)
		remote, err := archive.New(r, archive.Options{}).Open(r.Context(), newestCopy(view))
		r.check(err)
		if text, err := remote.Index(r.Context(), archive.LeaderEpochs); string(text) != "0\n1\n0 2\n" {
			r.Errorf("%q, %v", text, err)
		}
	})
}
