package avro

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"strconv"
	"unicode/utf8"

	"weir/internal/addon/registry/schema"
	"weir/internal/common/base/pace"
)

// Nulls and records take no bytes of their own, so a short payload can stand for any number of them.
const (
	valuesPerByte = 16
	spareValues   = 1024
	maxEmptyItems = 1 << 20 // in all arrays together; they cost the check nothing, but a consumer has to build them
)

var (
	errTooManyValues = fmt.Errorf("%w: there are too many values that take no bytes", schema.ErrLimit)
	errTruncated     = errors.New("the data ends inside the value")
	errTrailing      = errors.New("bytes follow the value")
	errBadInt        = errors.New("a number does not fit in 32 bits")
	errBadLong       = errors.New("a number does not fit in 64 bits")
	errBadLength     = errors.New("the length is negative")
	errBadBoolean    = errors.New("a boolean is neither 0 nor 1")
	errBadText       = errors.New("a string is not UTF-8")
	errBadSymbol     = errors.New("the enum has no symbol with that index")
	errBadBranch     = errors.New("the union has no branch with that index")
	errBadBlock      = errors.New("a block does not have the size that it states")
)

// Validate ignores logical types, since serializers write any value of the underlying type.
func (s *parsed) Validate(p schema.Payload) error {
	if s.root.Kind == Bytes { // Confluent's wire format has them without their length
		return nil
	}
	c := payloadChecker{
		data:           p.Data,
		valuesLeft:     spareValues + valuesPerByte*int64(len(p.Data)),
		emptyItemsLeft: maxEmptyItems,
		pacer:          p.Pacer,
	}
	if err := c.checkValue(s.root, 0); err != nil {
		return err
	}
	if c.at < len(c.data) {
		return errTrailing
	}
	return nil
}

// payloadChecker walks through Avro's binary encoding.
type payloadChecker struct {
	data                       []byte
	at                         int
	valuesLeft, emptyItemsLeft int64
	pacer                      *pace.Pacer
}

func (c *payloadChecker) checkValue(t *Type, depth int) error {
	c.valuesLeft--
	c.pacer.Spend(1)
	switch {
	case c.valuesLeft < 0:
		return errTooManyValues
	case depth > schema.MaxDepth:
		return schema.ErrTooDeep
	}
	var err error
	switch t.Kind {
	case Null:
	case Boolean:
		err = c.skip(1)
		if err == nil && c.data[c.at-1] > 1 {
			return errBadBoolean
		}
	case Int:
		_, err = c.readInt()
	case Long:
		_, err = c.readLong()
	case Float:
		return c.skip(4)
	case Double:
		return c.skip(8)
	case Fixed:
		return c.skip(int64(t.Size))
	case Bytes:
		_, err = c.readBytes()
	case String:
		return c.checkString()
	case Enum:
		_, err = c.readIndex(len(t.Symbols), errBadSymbol)
	case Union:
		branch, err := c.readIndex(len(t.Branches), errBadBranch)
		if err != nil {
			return err
		}
		return c.checkValue(t.Branches[branch], depth)
	case Array, Map:
		return c.checkBlocks(t, depth+1)
	case Record:
		for i := range t.Fields {
			if err := c.checkValue(t.Fields[i].Type, depth+1); err != nil {
				return schema.InField(t.Fields[i].Name, err)
			}
		}
	}
	return err
}

func (c *payloadChecker) checkBlocks(t *Type, depth int) error {
	for first := int64(0); ; {
		count, err := c.readLong()
		if err != nil || count == 0 {
			return err
		}
		var size int64
		sized := count < 0
		if sized {
			count = -max(count, -math.MaxInt64)
			if size, err = c.readLong(); err != nil {
				return err
			}
		}
		start := c.at
		if err := c.checkItems(t, first, count, depth); err != nil {
			return err
		}
		if sized && size != int64(c.at-start) { // a reader that skips the field relies on it
			return errBadBlock
		}
		first += count
	}
}

func (c *payloadChecker) checkItems(t *Type, first, count int64, depth int) error {
	for i := range count {
		start := c.at
		var err error
		if t.Kind == Map {
			err = c.checkString()
		}
		if err == nil {
			err = c.checkValue(t.Items, depth)
		}
		if err != nil {
			return schema.InField("["+strconv.FormatInt(first+i, 10)+"]", err)
		}
		if c.at == start { // then no item takes a byte
			c.emptyItemsLeft -= count
			break
		}
	}
	if c.emptyItemsLeft < 0 {
		return errTooManyValues
	}
	return nil
}

func (c *payloadChecker) skip(length int64) error {
	switch {
	case length < 0:
		return errBadLength
	case length > int64(len(c.data)-c.at):
		return errTruncated
	}
	c.at += int(length)
	return nil
}

func (c *payloadChecker) readLong() (int64, error) {
	v, length := binary.Varint(c.data[c.at:])
	switch {
	case length == 0:
		return 0, errTruncated
	case length < 0:
		return 0, errBadLong
	}
	c.at += length
	return v, nil
}

func (c *payloadChecker) readInt() (int64, error) {
	start := c.at
	v, err := c.readLong()
	if int64(int32(v)) != v || c.at-start > binary.MaxVarintLen32 { // Java reads no further
		return 0, errBadInt
	}
	return v, err
}

func (c *payloadChecker) readIndex(count int, outside error) (int64, error) {
	i, err := c.readInt()
	if err == nil && (i < 0 || i >= int64(count)) {
		return 0, outside
	}
	return i, err
}

func (c *payloadChecker) readBytes() ([]byte, error) {
	length, err := c.readLong()
	if err != nil {
		return nil, err
	}
	start := c.at
	err = c.skip(length)
	return c.data[start:c.at], err
}

func (c *payloadChecker) checkString() error {
	text, err := c.readBytes()
	if !utf8.Valid(text) {
		return errBadText
	}
	return err
}
