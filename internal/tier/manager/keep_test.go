package manager

import (
	"testing"
	"time"

	"weir/internal/base/notice"
	"weir/internal/metadata/image"
	"weir/internal/protocol/records"
	"weir/internal/tier/archive"
)

func TestRestoredClusterUploadsButDeletesOnlyOnceAllowed(t *testing.T) {
	run(t, "", func(r *rig) {
		keep := func(value string) {
			r.replay(&records.ConfigRecord{ResourceType: image.ResourceBroker, Name: KeyKeepObjects, Value: &value})
		}
		r.setOrigin(image.RestoreOrigin(metadataID))
		keep("true")
		r.fill(2)
		r.check(r.replica.RaiseLogStart(0, 1))
		r.pass(2 * archive.LeaseTerm)
		if r.objects() != 6 || !r.noticed(notice.RemoteDeleteFailed, "weir.remote.storage.keep.objects=false") {
			r.Fatalf("%d objects, notices %v", r.objects(), r.notices.Notices())
		}
		keep("false")
		r.pass(time.Minute)
		r.want(1)
	})
}
