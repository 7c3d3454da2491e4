// Package jute reads and writes the messages of ZooKeeper's client protocol, whose serialization is called Jute.
//
// types.go has the values that a server and its data source share, codec.go the primitive types, request.go what clients
// send and response.go what they receive.
package jute

import "fmt"

// Stat is the metadata of a znode.
type Stat struct {
	Czxid          int64 // the change that created the node
	Mzxid          int64 // the last change of its data
	Ctime          int64 // milliseconds since 1970
	Mtime          int64
	Version        int32 // of its data
	Cversion       int32 // of its list of children
	Aversion       int32 // of its ACL
	EphemeralOwner int64 // 0 for a persistent node
	DataLength     int32
	NumChildren    int32
	Pzxid          int64 // the last change of its list of children
}

// Opcode is the type of a request.
type Opcode int32

// The request types that are decoded.
const (
	OpCreate        Opcode = 1
	OpDelete        Opcode = 2
	OpExists        Opcode = 3
	OpGetData       Opcode = 4
	OpSetData       Opcode = 5
	OpGetACL        Opcode = 6
	OpGetChildren   Opcode = 8
	OpSync          Opcode = 9
	OpPing          Opcode = 11
	OpGetChildren2  Opcode = 12
	OpCheck         Opcode = 13
	OpMulti         Opcode = 14
	OpCreate2       Opcode = 15
	OpCheckWatches  Opcode = 17
	OpRemoveWatches Opcode = 18
	OpAuth          Opcode = 100
	OpSetWatches    Opcode = 101
	OpSASL          Opcode = 102
	OpSetWatches2   Opcode = 105
	OpClose         Opcode = -11
)

// AnyVersion makes a write unconditional.
const AnyVersion = -1

// Write is one operation that changes or checks a znode, alone or as part of a multi.
type Write struct {
	Op         Opcode // OpCreate, OpCreate2, OpSetData, OpDelete or OpCheck
	Path       string
	Data       []byte // of a create or setData
	Version    int32  // that a setData, delete or check expects, or AnyVersion
	Ephemeral  bool   // of a create
	Sequential bool   // of a create
	Restricted bool   // a create whose ACL is not "everything for everyone"
}

// IsCreate reports whether the write is either form of create.
func (w Write) IsCreate() bool { return w.Op == OpCreate || w.Op == OpCreate2 }

// Result is the outcome of a Write that succeeded.
type Result struct {
	Path string // of a create: the node's path, with its sequence number
	Stat Stat   // of a create or setData: the node afterwards
}

// Code is an error code of ZooKeeper.
type Code int32

// The error codes in use.
const (
	OK                      Code = 0
	ErrSystem               Code = -1
	ErrRuntimeInconsistency Code = -2
	ErrUnimplemented        Code = -6
	ErrBadArguments         Code = -8
	ErrNoNode               Code = -101
	ErrNoAuth               Code = -102
	ErrBadVersion           Code = -103
	ErrNodeExists           Code = -110
	ErrNotEmpty             Code = -111
	ErrInvalidACL           Code = -114
	ErrAuthFailed           Code = -115
	ErrNoWatcher            Code = -121
)

func (c Code) Error() string { return fmt.Sprintf("ZooKeeper error %d", int32(c)) }
