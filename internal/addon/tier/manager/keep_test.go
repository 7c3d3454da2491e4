package manager

import (
	"testing"
	"time"

	"weir/internal/addon/tier/archive"
	"weir/internal/common/base/notice"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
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
