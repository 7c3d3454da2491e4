package stop

import (
	"encoding/binary"
	"strings"
)

// parseProcArgs decodes macOS's kern.procargs2: the number of arguments, the executable's path, padding, and then the arguments
// and the environment as NUL-terminated strings. It returns nil for a truncated value. It is built everywhere, for its tests.
func parseProcArgs(raw []byte) []string {
	const countBytes = 4
	if len(raw) < countBytes {
		return nil
	}
	count := binary.NativeEndian.Uint32(raw)
	_, rest, _ := strings.Cut(string(raw[countBytes:]), "\x00")
	fields := strings.Split(strings.TrimLeft(rest, "\x00"), "\x00")
	if int64(len(fields)) <= int64(count) {
		return nil
	}
	return fields[:count]
}
