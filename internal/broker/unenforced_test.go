package broker

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"weir/internal/metadata/image"
	"weir/internal/protocol/records"
	"weir/internal/protocol/uuid"
)

func TestStoredACLsAndQuotasAreCounted(t *testing.T) {
	d := image.NewDelta(image.New())
	for _, r := range []records.Metadata{
		&records.AccessControlEntryRecord{ID: uuid.UUID{1}},
		&records.AccessControlEntryRecord{ID: uuid.UUID{2}},
		&records.ClientQuotaRecord{Key: "producer_byte_rate", Value: 1},
	} {
		if err := d.Replay(records.Versioned{Record: r}); err != nil {
			t.Fatal(err)
		}
	}
	var log strings.Builder
	u := &unenforced{logger: slog.New(slog.NewTextHandler(&log, nil))}
	u.Apply(d.Image(), d)
	u.Apply(d.Image(), d)
	if strings.Count(log.String(), "acls=2 quotas=1") != 1 {
		t.Errorf("want one warning with the counts:\n%s", &log)
	}
}

func TestStoredPluginIsRefusedByItsBroker(t *testing.T) {
	const key = "listener.name.plaintext.principal.builder.class"
	n, class := newNode(t, time.Now()), "x.Y"
	n.replay(setting(image.ResourceBroker, "2", key, &class))
	if err := n.checkStoredPlugins(n.img); err != nil {
		t.Errorf("another broker's class: %v", err)
	}
	n.replay(setting(image.ResourceBroker, "1", key, &class))
	if err := n.checkStoredPlugins(n.img); err == nil || !strings.Contains(err.Error(), key) {
		t.Errorf("its own class: %v", err)
	}
}
