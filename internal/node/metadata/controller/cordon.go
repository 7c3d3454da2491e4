package controller

import (
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
)

// refuseNewCordons checks a change that no broker has validated. Only a broker knows its paths, so such a change may only
// uncordon directories, which has to work while the broker is down.
func refuseNewCordons(img *image.Image, changes []records.Versioned) *Error {
	for _, v := range changes {
		r, ok := v.Record.(*records.ConfigRecord)
		if !ok || r.ResourceType != image.ResourceBroker || r.Name != keyCordoned || r.Value == nil || strings.TrimSpace(*r.Value) == "" {
			continue
		}
		cordoned := map[string]bool{}
		for dir := range strings.SplitSeq(img.Configs(r.ResourceType, r.ResourceName)[keyCordoned], ",") {
			cordoned[strings.TrimSpace(dir)] = true
		}
		for dir := range strings.SplitSeq(*r.Value, ",") {
			if dir = strings.TrimSpace(dir); dir == "" || !cordoned[dir] {
				return refuse(kerr.InvalidConfig, "A controller can only remove entries from %s. Send the request to the broker to add %.200q.",
					keyCordoned, dir)
			}
		}
	}
	return nil
}

// isCordoned reports whether a broker takes no new replicas. One that was cordoned while it was down has not said so.
func isCordoned(img *image.Image, b *image.Broker) bool {
	return b.AllDirsCordoned() || img.Configs(image.ResourceBroker, strconv.Itoa(int(b.ID)))[keyCordoned] == "*"
}
