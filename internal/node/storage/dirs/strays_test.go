package dirs

import (
	"strings"
	"testing"

	"weir/internal/common/base/vfs"
)

func TestStartSaysWhichStrayFoldersExpire(t *testing.T) {
	const made = `{"time":"2026-01-01T00:00:00Z"`
	const expires, stays = "expires=2026-01-08", "remove it by hand"
	for _, c := range []struct{ file, content, want, not string }{
		{".weir-truncated", made + "}", expires, stays},
		{".weir-damaged", made + "}", expires, stays},
		{".weir-damaged", made + `,"wholeLog":true}`, stays, expires},
		{".weir-truncated", "{}", stays, "expires="},
		{"00000000000000000000.log", "", stays, "expires="},
	} {
		n := newNode(t)
		folder := "/a/t-0." + strings.Repeat("a", 32) + "-stray"
		if err := n.disk.MkdirAll(folder, 0o755); err != nil {
			t.Fatal(err)
		}
		if err := vfs.WriteFileAtomic(n.disk, folder+"/"+c.file, []byte(c.content)); err != nil {
			t.Fatal(err)
		}
		n.start()
		if log := n.log.String(); !strings.Contains(log, c.want) || strings.Contains(log, c.not) {
			t.Errorf("%s with %q: want %q and not %q in\n%s", c.file, c.content, c.want, c.not, log)
		}
	}
}
