package jute

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// Connect is the first message of a connection, and also the response to it.
type Connect struct {
	LastZxid     int64 // of a request: the latest zxid that the client has seen
	TimeoutMs    int32
	SessionID    int64 // of a request: 0 for a new session
	Password     []byte
	ReadOnlyFlag bool // the message ends in a read-only flag, which some clients leave out
}

// ParseConnect decodes a connect request.
func ParseConnect(frame []byte) (Connect, error) {
	d := decoder{rest: frame}
	if version := d.int32(); version != 0 {
		d.fail("protocol version %d", version)
	}
	c := Connect{LastZxid: d.int64(), TimeoutMs: d.int32(), SessionID: d.int64(), Password: d.bytes()}
	c.ReadOnlyFlag = len(d.rest) > 0
	return c, d.err
}

// WatchType selects the watches that checkWatches and removeWatches apply to.
type WatchType int32

// The types of watches.
const (
	WatchChildren WatchType = 1
	WatchData     WatchType = 2
	WatchAny      WatchType = 3
)

// Watches is what a client had registered before it reconnected.
type Watches struct {
	Zxid     int64 // the latest that it saw
	Data     []string
	Missing  []string // nodes that did not exist
	Children []string
}

// Request is any message after the first.
type Request struct {
	Xid         int32
	Op          Opcode
	Unsupported bool // the operation, or a part of it, is not implemented
	Path        string
	Watch       bool
	WatchType   WatchType
	Writes      []Write
	Watches     Watches
}

// MaxMultiOperations limits a multi, whose operations take many times more memory than their encoding.
const MaxMultiOperations = 1000

// ParseRequest decodes a request. The data of its writes are parts of frame. Paths are not validated.
func ParseRequest(frame []byte) (Request, error) {
	d := decoder{rest: frame}
	r := Request{Xid: d.int32(), Op: Opcode(d.int32())}
	switch r.Op {
	case OpPing, OpClose, OpAuth, OpSASL: // credentials are not even decoded
	case OpExists, OpGetData, OpGetChildren, OpGetChildren2:
		r.Path, r.Watch = d.string(), d.bool()
	case OpGetACL, OpSync:
		r.Path = d.string()
	case OpCheckWatches, OpRemoveWatches:
		r.Path, r.WatchType = d.string(), WatchType(d.int32())
	case OpSetWatches, OpSetWatches2:
		r.Watches = Watches{Zxid: d.int64(), Data: d.strings(), Missing: d.strings(), Children: d.strings()}
		if r.Op == OpSetWatches2 {
			r.Unsupported = len(d.strings())+len(d.strings()) > 0 // persistent and recursive watches
		}
	case OpMulti:
		for d.err == nil && !r.Unsupported {
			op, done, _ := Opcode(d.int32()), d.bool(), d.int32()
			if done {
				break
			}
			if len(r.Writes) == MaxMultiOperations {
				d.fail("a multi exceeds the limit of %d operations", MaxMultiOperations)
			}
			r.addWrite(&d, op)
		}
	default:
		r.addWrite(&d, r.Op)
	}
	return r, d.err
}

const (
	flagEphemeral  = 1
	flagSequential = 2
	allPermissions = 31
)

func (r *Request) addWrite(d *decoder, op Opcode) {
	w := Write{Op: op, Version: AnyVersion}
	switch op {
	case OpCreate, OpCreate2:
		w.Path, w.Data, w.Restricted = d.string(), d.bytes(), true
		for range d.count(12) {
			permissions, scheme, id := d.int32(), d.string(), d.string()
			if permissions == allPermissions && scheme == "world" && id == "anyone" {
				w.Restricted = false
			}
		}
		flags := d.int32()
		w.Ephemeral, w.Sequential = flags&flagEphemeral != 0, flags&flagSequential != 0
		r.Unsupported = flags&^(flagEphemeral|flagSequential) != 0 // containers and nodes with a time to live
	case OpSetData:
		w.Path, w.Data, w.Version = d.string(), d.bytes(), d.int32()
	case OpDelete, OpCheck:
		w.Path, w.Version = d.string(), d.int32()
	default:
		r.Unsupported = true
		return
	}
	r.Writes = append(r.Writes, w)
}

// MaxPathBytes is the length of the longest valid path.
const MaxPathBytes = 4096

// ValidPath reports whether path is absolute and has no empty or relative element and no control character.
func ValidPath(path string) bool {
	if path == "/" {
		return true
	}
	if len(path) > MaxPathBytes || !strings.HasPrefix(path, "/") {
		return false
	}
	if !utf8.ValidString(path) || strings.ContainsFunc(path, unicode.IsControl) {
		return false
	}
	for name := range strings.SplitSeq(path[1:], "/") {
		if name == "" || name == "." || name == ".." {
			return false
		}
	}
	return true
}
