package broker

import (
	"strings"
	"testing"
	"time"

	"weir/internal/node/metadata/image"
)

func TestStoredPluginIsRefusedByItsBroker(t *testing.T) {
	const key = "listener.name.plaintext.principal.builder.class"
	n, class := newNode(t, time.Now()), "x.Y"
	n.replay(setting(image.ResourceBroker, "2", key, &class))
	if err := n.security.CheckStoredPlugins(n.img); err != nil {
		t.Errorf("another broker's class: %v", err)
	}
	n.replay(setting(image.ResourceBroker, "1", key, &class))
	if err := n.security.CheckStoredPlugins(n.img); err == nil || !strings.Contains(err.Error(), key) {
		t.Errorf("its own class: %v", err)
	}
}
