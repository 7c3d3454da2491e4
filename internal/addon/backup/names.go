package backup

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
)

const logsFolder = "logs/"

// chunkID identifies a chunk within its series.
type chunkID struct {
	// number is the position of a sealed chunk. A small chunk has that of the sealed one which will replace it.
	number int64
	// appends is the log's Appends after a small chunk was written, and 0 for a sealed chunk.
	appends int64
	// from is the log's FirstFrom, for a chunk that was written again.
	from int64
}

func (c chunkID) String() string {
	switch {
	case c.appends > 0:
		return fmt.Sprintf("%010d.tail%d.chunk", c.number, c.appends)
	case c.from > 0:
		return fmt.Sprintf("%010d.from%d.chunk", c.number, c.from)
	}
	return fmt.Sprintf("%010d.chunk", c.number)
}

// identify returns the chunk at a position below Next.
func (l Log) identify(position int64) chunkID {
	tail := l.findTail()
	switch {
	case position >= tail && l.Appends > 0:
		return chunkID{number: tail, appends: listTail(l.Appends)[position-tail]}
	case position == l.First:
		return chunkID{number: position, from: l.FirstFrom}
	}
	return chunkID{number: position}
}

// has reports whether a chunk of the log's series is one of the log's.
func (l Log) has(c chunkID) bool {
	position := c.number + max(countTail(c.appends)-1, 0)
	return l.First <= position && position < l.Next && l.identify(position) == c
}

// isOlderThan reports whether a chunk of the log's series was written by a later append.
func (l Log) isOlderThan(c chunkID) bool {
	if c.appends == 0 {
		return c.number >= l.findTail()
	}
	return cmp.Or(cmp.Compare(c.number, l.findTail()), cmp.Compare(c.appends, l.Appends)) > 0
}

// seriesName is unique without the topic's name, whose case a file system may not keep.
func seriesName(t *Topic, l Log) string {
	return fmt.Sprintf("%d.%d.%d.%s", l.Partition, l.Run, l.Attempt, t.ID)
}

func chunkKey(t *Topic, l Log, position int64) string {
	return fmt.Sprintf("%s%s/%s/%s", logsFolder, t.Name, seriesName(t, l), l.identify(position))
}

// chunkName is what a chunk's key says.
type chunkName struct {
	topic, topicID, series string
	run                    int64
	chunkID
}

// parseChunkKey returns false for any other object, which is never deleted.
func parseChunkKey(key string) (chunkName, bool) {
	path := strings.Split(strings.TrimPrefix(key, logsFolder), "/")
	if len(path) != 3 {
		return chunkName{}, false
	}
	fields := strings.Split(path[1], ".")
	id, isChunk := parseChunkID(path[2])
	if len(fields) != 4 || !isChunk {
		return chunkName{}, false
	}
	run, err := strconv.ParseInt(fields[1], 10, 64)
	return chunkName{topic: path[0], topicID: fields[3], series: path[1], run: run, chunkID: id}, err == nil
}

func parseChunkID(name string) (c chunkID, ok bool) {
	number, variant, _ := strings.Cut(strings.TrimSuffix(name, ".chunk"), ".")
	var numberErr, variantErr error
	c.number, numberErr = strconv.ParseInt(number, 10, 64)
	if digits, found := strings.CutPrefix(variant, "tail"); found {
		c.appends, variantErr = strconv.ParseInt(digits, 10, 64)
	}
	if digits, found := strings.CutPrefix(variant, "from"); found {
		c.from, variantErr = strconv.ParseInt(digits, 10, 64)
	}
	return c, numberErr == nil && variantErr == nil && c.String() == name
}
