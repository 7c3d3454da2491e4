//go:build !linux || portable

package weirtest_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/weirtest"
)

func TestTopicsDoNotShareFolderWhereCaseIsIgnored(t *testing.T) {
	t.Parallel()
	f := runFake(t, func(f testing.TB) {
		c := weirtest.Start(f, weirtest.Topic(topic, 3))
		for alias, name := range map[string]string{"Orders-0": "orders-0", "META.PROPERTIES": "meta.properties"} {
			if err := os.Symlink(name, filepath.Join(c.Dir(), "node-1", alias)); err != nil && !os.IsExist(err) {
				t.Error(err)
			}
		}
		client := connect(f, c.Addrs())
		_, err := kadm.NewClient(client).CreateTopic(testContext(f), 1, 1, nil, "Orders")
		must(f, err)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		writer := connect(f, c.Addrs(), kgo.DisableIdempotentWrite())
		if writer.ProduceSync(ctx, &kgo.Record{Topic: "Orders"}).FirstErr() == nil {
			t.Error("Orders accepted a record")
		}
		wantRecords(f, c, produce(f, client, "a"))
		f.Errorf("print the log")
	})
	if log := f.output.String(); !strings.HasPrefix(log, "print the log") || !strings.Contains(log, "would share a folder with orders-0") {
		t.Errorf("the output is:\n%s", log)
	}
}
