package jute

// AppendConnect appends the response to a connect request.
func AppendConnect(b []byte, c Connect) []byte {
	b = appendInt32(appendInt32(b, int32(0)), c.TimeoutMs)
	b = AppendBytes(appendInt64(b, c.SessionID), c.Password)
	if c.ReadOnlyFlag {
		b = appendBool(b, false)
	}
	return b
}

// AppendHeader appends the start of every later response. A body follows only if code is OK.
func AppendHeader(b []byte, xid int32, zxid int64, code Code) []byte {
	return appendInt32(appendInt64(appendInt32(b, xid), zxid), code)
}

// EventType says why a watch fired.
type EventType int32

// The types of events.
const (
	NodeCreated         EventType = 1
	NodeDeleted         EventType = 2
	NodeDataChanged     EventType = 3
	NodeChildrenChanged EventType = 4
)

// Event is the notification of a watch.
type Event struct {
	Type EventType
	Path string
}

// AppendEvent appends a notification, with its header.
func AppendEvent(b []byte, e Event) []byte {
	const notificationXid, stateConnected = -1, int32(3)
	b = AppendHeader(b, notificationXid, -1, OK)
	return AppendString(appendInt32(appendInt32(b, e.Type), stateConnected), e.Path)
}

// AppendOpenACL appends the ACL that allows everything to everyone.
func AppendOpenACL(b []byte) []byte {
	b = appendInt32(appendInt32(b, int32(1)), int32(allPermissions))
	return AppendString(AppendString(b, "world"), "anyone")
}

// AppendResult appends the body of the response to a write.
func AppendResult(b []byte, op Opcode, r Result) []byte {
	if op == OpCreate || op == OpCreate2 {
		b = AppendString(b, r.Path)
	}
	if op == OpCreate2 || op == OpSetData {
		b = AppendStat(b, r.Stat)
	}
	return b
}

// noOp is the type of a failed operation of a multi, and of the end marker.
const noOp Opcode = -1

func appendMultiHeader(b []byte, op Opcode, done bool, code Code) []byte {
	return appendInt32(appendBool(appendInt32(b, op), done), code)
}

// AppendMulti appends the body of the response to a multi that succeeded.
func AppendMulti(b []byte, writes []Write, results []Result) []byte {
	for i, w := range writes {
		b = AppendResult(appendMultiHeader(b, w.Op, false, OK), w.Op, results[i])
	}
	return appendMultiHeader(b, noOp, true, -1)
}

// AppendFailedMulti appends the body of the response to a multi of count operations, one of which failed. The header's code is OK.
func AppendFailedMulti(b []byte, count, failed int, cause Code) []byte {
	for i := range count {
		code := OK
		if i == failed {
			code = cause
		} else if i > failed {
			code = ErrRuntimeInconsistency
		}
		b = appendInt32(appendMultiHeader(b, noOp, false, code), code)
	}
	return appendMultiHeader(b, noOp, true, -1)
}
