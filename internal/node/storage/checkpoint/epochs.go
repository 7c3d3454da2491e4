package checkpoint

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"strings"

	"weir/internal/common/base/vfs"
	"weir/internal/node/storage/epoch"
)

// ReadEpochs reads a leader-epoch-checkpoint, entries in the order of the file. Whether they make sense together is
// for the log to judge.
func ReadEpochs(fsys vfs.FS, path string) ([]epoch.Entry, error) {
	lines, err := readLines(fsys, path)
	if err != nil {
		return nil, err
	}
	return parseEpochs(path, lines)
}

// DecodeEpochs is ReadEpochs for the content of such a file.
func DecodeEpochs(data []byte) ([]epoch.Entry, error) {
	return parseEpochs(LeaderEpochFile, strings.Split(string(data), "\n"))
}

func parseEpochs(path string, lines []string) ([]epoch.Entry, error) {
	var out []epoch.Entry
	err := parseTable(path, lines, 2, func(f []string) error {
		leaderEpoch, err := strconv.ParseInt(f[0], 10, 32)
		if err != nil {
			return errors.New("no valid leader epoch")
		}
		start, err := strconv.ParseInt(f[1], 10, 64)
		if err != nil {
			return errors.New("no valid offset")
		}
		out = append(out, epoch.Entry{Epoch: int32(leaderEpoch), StartOffset: start})
		return nil
	})
	if err != nil {
		return nil, err
	}
	return out, nil
}

// WriteEpochs replaces a leader-epoch-checkpoint.
func WriteEpochs(fsys vfs.FS, path string, entries []epoch.Entry) error {
	return vfs.WriteFileAtomic(fsys, path, EncodeEpochs(entries))
}

// sector is what a disk writes whole or not at all.
const sector = 512

// StageEpochs is WriteEpochs for many logs at once, which sync the volume afterwards. A table that fits a sector is
// written over the old one, which saves a new file: a power cut leaves the old table, the new one, or one whose number of
// entries is wrong, which is refused by ReadEpochs and then made anew from the log. A larger one (staged) waits for
// vfs.CommitStaged and another sync.
func StageEpochs(fsys vfs.FS, path string, entries []epoch.Entry) (staged bool, err error) {
	data := EncodeEpochs(entries)
	f, err := fsys.Open(path, os.O_RDWR, 0)
	if len(data) > sector || errors.Is(err, fs.ErrNotExist) {
		if err == nil {
			err = f.Close()
		}
		return true, errors.Join(vfs.IgnoreMissing(err), vfs.WriteStaged(fsys, path, data))
	}
	if err != nil {
		return false, err
	}
	info, err := f.Stat()
	if err == nil {
		_, err = f.WriteAt(data, 0)
	}
	if err == nil && info.Size() > int64(len(data)) {
		err = f.Truncate(int64(len(data)))
	}
	return false, errors.Join(err, f.Close())
}

// EncodeEpochs returns the content of a leader-epoch-checkpoint.
func EncodeEpochs(entries []epoch.Entry) []byte {
	var b []byte
	for _, e := range entries {
		b = fmt.Appendf(b, "%d %d\n", e.Epoch, e.StartOffset)
	}
	return encodeTable(len(entries), b)
}
