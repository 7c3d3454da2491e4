package shell

import (
	"testing"

	"weir/internal/node/metadata/image"
)

func TestTreeHidesCredentials(t *testing.T) {
	for _, key := range []string{"weir.mirror.source.east", "listener.name.a.ssl.key.password", "plugin.login"} {
		d := image.NewDelta(image.New())
		if err := d.Replay(image.ConfigRecord(image.Resource{Type: image.ResourceBroker}, key, new("secret"))); err != nil {
			t.Fatal(err)
		}
		configs := build(d.Image(), "", "").dir("image", "configs", resource(image.ResourceBroker, ""))
		if got := configs.children[key].text(); got != "[hidden]" {
			t.Errorf("%s shows %q", key, got)
		}
	}
}
