package shell

import (
	"testing"

	"weir/internal/metadata/image"
)

func TestTreeHidesALinksCredentials(t *testing.T) {
	const key = "weir.mirror.source.east"
	d := image.NewDelta(image.New())
	if err := d.Replay(image.ConfigRecord(image.Resource{Type: image.ResourceBroker}, key, new("secret"))); err != nil {
		t.Fatal(err)
	}
	configs := build(d.Image(), "", "").dir("image", "configs", resource(image.ResourceBroker, ""))
	if got := configs.children[key].text(); got != "[hidden]" {
		t.Errorf("it shows %q", got)
	}
}
