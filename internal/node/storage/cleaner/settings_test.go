package cleaner

import (
	"testing"

	"weir/internal/common/config"
)

func TestThreadsFollowTheCores(t *testing.T) {
	const table, buffer = 128 << 20, 256 << 10 // of one thread, by default
	for name, c := range map[string]struct {
		cores           int
		file            string
		dynamic         map[string]string
		threads, buffer int
		table           int64
	}{
		"two cores":              {2, "", nil, 1, buffer, table},
		"sixteen":                {16, "", nil, 4, buffer, table},
		"very many":              {256, "", nil, 8, buffer, table},
		"the default is written": {32, "log.cleaner.threads=1", nil, 1, buffer, table},
		"set while running":      {32, "", map[string]string{"log.cleaner.threads": "2"}, 2, buffer / 2, table / 2},
		"the tables are sized":   {32, "log.cleaner.dedupe.buffer.size=268435456", nil, 1, buffer, 2 * table},
		"the buffers are sized":  {32, "log.cleaner.io.buffer.size=524288", nil, 8, buffer / 8, table},
	} {
		static, _, err := config.Load("test", []byte("process.roles=broker,controller\nnode.id=1\ncontroller.listener.names=C\n"+c.file), nil)
		if err != nil {
			t.Fatal(err)
		}
		got := ConfigOf(config.NewEffective(static, c.dynamic, nil), c.cores).sane()
		if got.Threads != c.threads || got.tableBytes() != c.table || got.IOBufferBytes != c.buffer {
			t.Errorf("%s: %d threads, each with a table of %d bytes and a buffer of %d", name, got.Threads, got.tableBytes(), got.IOBufferBytes)
		}
	}
}
