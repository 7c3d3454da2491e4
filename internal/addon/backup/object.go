package backup

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"

	"weir/internal/addon/tier/layout"
)

const (
	magic = "WEIRBKUP"
	// preambleBytes covers the magic, and the length and checksum of the header.
	preambleBytes  = len(magic) + 8
	maxHeaderBytes = 64 << 20
	maxBodyBytes   = 1 << 30
	maxObjectBytes = preambleBytes + maxHeaderBytes + maxBodyBytes

	chunkVersion = 1
	// pointVersion is 2 for points whose chunks may have been merged.
	pointVersion = 2
)

// header describes an object. It is never encrypted.
type header struct {
	Version int `json:"version"`
	// Key shows that the object is in its place.
	Key        string             `json:"key"`
	BodyCRC    uint32             `json:"bodyCrc"`
	PlainBytes int64              `json:"plainBytes"`
	Compressed bool               `json:"compressed,omitempty"`
	Encryption *layout.Encryption `json:"encryption,omitempty"`

	Point  Summary `json:"point,omitzero"`
	Before State   `json:"before,omitzero"`
	After  State   `json:"after,omitzero"`
}

// Damage is a missing or damaged object. Other errors, such as an unreachable store, say nothing about the object.
type Damage struct {
	Key     string // below the backup's URL
	Missing bool
	// Unreadable is set if the store does not return the object, whose content may be intact.
	Unreadable bool
	Reason     string // if it is not missing
}

func (d *Damage) Error() string {
	if d.Missing {
		return d.Key + " is missing"
	}
	if d.Unreadable {
		return d.Key + " cannot be read: " + d.Reason
	}
	return d.Key + " is damaged: " + d.Reason
}

// AsDamage returns the damage that an error reports, or nil.
func AsDamage(err error) *Damage {
	damage, _ := errors.AsType[*Damage](err)
	return damage
}

func checksum(data []byte) uint32 { return crc32.Checksum(data, crc32.MakeTable(crc32.Castagnoli)) }

// appendObject appends the stored form of a body that is already compressed and encrypted as h says.
func appendObject(dst []byte, h header, body []byte) ([]byte, error) {
	h.Version = max(h.Version, chunkVersion)
	h.BodyCRC = checksum(body)
	text, err := json.Marshal(h)
	if err != nil {
		return nil, err
	}
	if len(text) > maxHeaderBytes || max(h.PlainBytes, int64(len(body))) > maxBodyBytes {
		return nil, fmt.Errorf("%s would exceed the limit of 1 GiB, or of 64 MiB for its header", h.Key)
	}
	dst = append(dst, magic...)
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(text)))
	dst = binary.BigEndian.AppendUint32(dst, checksum(text))
	dst = append(dst, text...)
	return append(dst, body...), nil
}

// measureHeader returns where the body of an object begins.
func measureHeader(key string, data []byte) (int, error) {
	if len(data) < preambleBytes || string(data[:len(magic)]) != magic {
		return 0, &Damage{Key: key, Reason: "it does not begin like an object of a backup"}
	}
	length := binary.BigEndian.Uint32(data[len(magic):])
	if length > maxHeaderBytes {
		return 0, &Damage{Key: key, Reason: "its header is too long"}
	}
	return preambleBytes + int(length), nil
}

func parseHeader(key string, data []byte) (h header, body []byte, err error) {
	end, err := measureHeader(key, data)
	if err != nil {
		return h, nil, err
	}
	if end > len(data) || checksum(data[preambleBytes:end]) != binary.BigEndian.Uint32(data[preambleBytes-4:]) {
		return h, nil, &Damage{Key: key, Reason: "the checksum of its header is wrong"}
	}
	err = json.Unmarshal(data[preambleBytes:end], &h)
	switch {
	case h.Version > pointVersion:
		return h, nil, fmt.Errorf("%s has format version %d, which needs a later release of Weir", key, h.Version)
	case err != nil || h.PlainBytes < 0 || h.PlainBytes > maxBodyBytes:
		return h, nil, &Damage{Key: key, Reason: "its header is invalid"}
	case h.Key != key:
		return h, nil, &Damage{Key: key, Reason: fmt.Sprintf("it has the content of %.400q", h.Key)}
	}
	return h, data[end:], nil
}

func (r *Repository) readHeader(ctx context.Context, key string) (header, error) {
	const usualBytes = 8 << 10
	data, err := r.get(ctx, key, usualBytes, nil)
	if err != nil {
		return header{}, err
	}
	end, err := measureHeader(key, data)
	if err == nil && end > len(data) {
		data, err = r.get(ctx, key, end, nil)
	}
	if err != nil {
		return header{}, err
	}
	h, _, err := parseHeader(key, data)
	return h, err
}

// Buffer is memory that several reads can use, one after another. The zero value is ready.
type Buffer struct{ stored, plain []byte }

// readObject returns an object's plain body, which is in buf.
func (r *Repository) readObject(ctx context.Context, key string, buf *Buffer) (header, []byte, error) {
	data, err := r.get(ctx, key, maxObjectBytes, buf.stored)
	if err != nil {
		return header{}, nil, err
	}
	buf.stored = data
	return r.decodeObject(key, buf)
}

// decodeObject checks the object in buf.stored, and returns its plain body.
func (r *Repository) decodeObject(key string, buf *Buffer) (header, []byte, error) {
	h, body, err := parseHeader(key, buf.stored)
	if err != nil {
		return h, nil, err
	}
	if checksum(body) != h.BodyCRC {
		return h, nil, &Damage{Key: key, Reason: "its checksum is wrong"}
	}
	if h.Encryption != nil {
		body, err = r.decrypt(h.Encryption, body)
	}
	if err == nil && h.Compressed {
		buf.plain, err = r.zstd.Decompress(buf.plain[:0], body, h.PlainBytes)
		body = buf.plain
	}
	if errors.Is(err, layout.ErrCorrupt) {
		return h, nil, &Damage{Key: key, Reason: "it cannot be decoded"}
	}
	if err != nil {
		return h, nil, fmt.Errorf("%s: %w", key, err)
	}
	return h, body, nil
}

func (r *Repository) decrypt(e *layout.Encryption, body []byte) ([]byte, error) {
	cipher, err := r.o.Keys.OpenCipher(e)
	if err != nil {
		return nil, err
	}
	return cipher.Decrypt(body)
}

// createObject stores a new object. The error is store.ErrExists if its key is taken.
func (r *Repository) createObject(ctx context.Context, h header, body []byte) (err error) {
	buf, ok := r.buffers.Get().(*Buffer)
	if !ok {
		buf = new(Buffer)
	}
	defer r.buffers.Put(buf)
	h.PlainBytes = int64(len(body))
	h.Compressed = h.Compressed && len(body) > 0
	// Each step writes to the buffer that the previous one has not used.
	free, other := &buf.plain, &buf.stored
	if h.Compressed {
		if *free, err = r.zstd.Compress((*free)[:0], body); err != nil {
			return err
		}
		body = *free
		free, other = other, free
	}
	if r.o.Keys != nil {
		var cipher *layout.Cipher
		if cipher, h.Encryption, err = r.o.Keys.NewCipher(); err != nil {
			return err
		}
		if *free, err = cipher.Encrypt((*free)[:0], body); err != nil {
			return err
		}
		body = *free
		free = other
	}
	if *free, err = appendObject((*free)[:0], h, body); err != nil {
		return err
	}
	return r.create(ctx, h.Key, *free)
}
