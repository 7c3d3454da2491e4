package jute

import (
	"errors"
	"reflect"
	"strings"
	"testing"
)

func header(op Opcode) []byte { return appendInt32(appendInt32(nil, int32(7)), op) }

func multiFrame() []byte {
	b := AppendBytes(AppendString(appendMultiHeader(header(OpMulti), OpCreate, false, -1), "/a-"), []byte("x"))
	b = appendInt32(AppendOpenACL(b), int32(flagSequential))
	b = appendInt32(AppendString(appendMultiHeader(b, OpCheck, false, -1), "/b"), int32(3))
	return appendMultiHeader(b, noOp, true, -1)
}

func TestParseMulti(t *testing.T) {
	frame := multiFrame()
	want := Request{Xid: 7, Op: OpMulti, Writes: []Write{
		{Op: OpCreate, Path: "/a-", Data: []byte("x"), Version: AnyVersion, Sequential: true},
		{Op: OpCheck, Path: "/b", Version: 3},
	}}
	if got, err := ParseRequest(frame); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v", got, err)
	}
	for n := range frame {
		if _, err := ParseRequest(frame[:n]); !errors.Is(err, ErrMalformed) {
			t.Errorf("the first %d bytes: %v", n, err)
		}
	}
}

func TestMultiLimit(t *testing.T) {
	frame := header(OpMulti)
	for n := 1; n <= MaxMultiOperations+1; n++ {
		frame = appendInt32(AppendString(appendMultiHeader(frame, OpCheck, false, -1), "/"), int32(0))
		if _, err := ParseRequest(appendMultiHeader(frame, noOp, true, -1)); (err != nil) != (n > MaxMultiOperations) {
			t.Fatalf("%d operations: %v", n, err)
		}
	}
}

func TestValidPath(t *testing.T) {
	for _, path := range []string{"/", "/a", "/a/b.c/..d", "/ü x"} {
		if !ValidPath(path) {
			t.Errorf("%q is refused", path)
		}
	}
	for _, path := range []string{"", "a", "/a/", "//a", "/a/./b", "/..", "/a\n", "/\xff", "/" + strings.Repeat("a", MaxPathBytes)} {
		if ValidPath(path) {
			t.Errorf("%.20q is accepted", path)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(multiFrame())
	f.Add(appendBool(AppendString(header(OpGetData), "/a"), true))
	f.Add(AppendStrings(AppendStrings(AppendStrings(appendInt64(header(OpSetWatches), 1), []string{"/a"}), nil), []string{"/"}))
	f.Add(appendInt32(appendInt64(header(OpSetWatches2), 1), int32(1<<30)))
	f.Add(make([]byte, 45))
	f.Fuzz(func(t *testing.T, frame []byte) {
		if _, err := ParseConnect(frame); err != nil && !errors.Is(err, ErrMalformed) {
			t.Fatal(err)
		}
		r, err := ParseRequest(frame)
		if err != nil && !errors.Is(err, ErrMalformed) {
			t.Fatal(err)
		}
		if n := len(r.Writes) + len(r.Watches.Data) + len(r.Watches.Missing) + len(r.Watches.Children); n > len(frame) {
			t.Fatalf("%d elements from %d bytes", n, len(frame))
		}
	})
}
