package doctor

import (
	"strings"
	"testing"

	"weir/internal/node/storage/salvage"
)

func TestStrayFoldersAreListedWithTheCommandThatReadsThem(t *testing.T) {
	c := healthy()
	c.Brokers[1].Damage.Strays = salvage.StrayReport{Total: 7, Bytes: 900, Folders: []salvage.Stray{{Path: "/my data/t-0.a-stray", Bytes: 500}}}
	found := Check(c)
	if len(found) != 1 || found[0].Severity != Advice || !strings.Contains(found[0].Title, "broker 2 keeps 900 B in 7 stray folders") ||
		!strings.Contains(found[0].Cures[0].Command, "'/my data/t-0.a-stray'/*.log") {
		t.Errorf("%+v", found)
	}
}
