package capture

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
	"weir/internal/node/metadata/mirror"
)

func TestOnlyAnUnfinishedRestoreIsAFault(t *testing.T) {
	const point = meaning.BackupSourcePrefix + "1-ab"
	for name, c := range map[string]struct {
		topic  mirror.Topic
		faults []string
	}{
		"filling":  {mirror.Topic{SourceClusterID: point, State: mirror.Mirroring}, []string{"not finished: a."}},
		"finished": {mirror.Topic{SourceClusterID: point, State: mirror.Ended, Cuts: []mirror.Cut{{Offset: 4}}}, nil},
		"a mirror": {mirror.Topic{SourceClusterID: "other", State: mirror.Mirroring}, nil},
	} {
		runCase(t, name, func(r *rig) {
			r.create("b", "x")
			c.topic.ID = r.a.id
			c.topic.Link = "restore-all"
			c.topic.Counter = 1
			var rows []configRow
			for _, edit := range c.topic.Edits() {
				rows = append(rows, configRow{Name: edit.Key, Value: edit.Value})
			}
			r.after = func(_ string, res kmsg.Response) {
				if res, ok := res.(*kmsg.DescribeConfigsResponse); ok && res.Resources[0].ResourceName == "" {
					res.Resources[0].Configs = rows
				}
			}
			r.backUp("a=abcd b=x", c.faults...)
		})
	}
}
