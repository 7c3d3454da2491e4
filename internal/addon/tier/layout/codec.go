package layout

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rsa"
	"crypto/sha3"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/klauspost/compress/zstd"
)

// Zstd compresses chunks. Its zero value is ready, allocates on first use, and is safe for concurrent use.
type Zstd struct{ encoders, decoders sync.Pool }

// Compress appends one frame to dst.
func (z *Zstd) Compress(dst, plain []byte) ([]byte, error) {
	e, ok := z.encoders.Get().(*zstd.Encoder)
	if !ok {
		var err error
		// Only a single-segment frame always states its content size, which the plug-in needs.
		e, err = zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithSingleSegment(true), zstd.WithWindowSize(1<<20))
		if err != nil {
			return nil, err
		}
	}
	defer z.encoders.Put(e)
	return e.EncodeAll(plain, dst), nil
}

// Decompress appends at most limit bytes to dst.
func (z *Zstd) Decompress(dst, frame []byte, limit int64) ([]byte, error) {
	d, ok := z.decoders.Get().(*zstd.Decoder)
	if !ok {
		var err error
		if d, err = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecodeAllCapLimit(true)); err != nil {
			return nil, err
		}
	}
	defer z.decoders.Put(d)
	dst = slices.Grow(dst, int(limit))
	plain, err := d.DecodeAll(frame, dst[len(dst):len(dst):len(dst)+int(limit)])
	if err != nil || int64(len(plain)) > limit {
		return nil, corrupt("not a zstd frame of at most %d bytes: %v", limit, err)
	}
	return append(dst, plain...), nil
}

// Sizes of what encryption adds to a chunk or an index.
const (
	nonceBytes     = 12
	CipherOverhead = nonceBytes + 16
)

// ErrNoKey means that a segment is encrypted under a key pair that the node does not have.
var ErrNoKey = errors.New("the segment cannot be decrypted")

// ErrOtherKey means that two key pairs have the same name.
var ErrOtherKey = errors.New("the cluster has used another key pair under the name")

// Keyring holds the RSA key pairs that protect each segment's own key.
type Keyring struct {
	Active string // the pair for new segments
	Pairs  map[string]*rsa.PrivateKey
	Random io.Reader // must be cryptographically secure
}

// Fingerprint identifies the active pair without revealing a secret.
func (k *Keyring) Fingerprint() string {
	return fmt.Sprintf("%x", sha3.Sum256(k.Pairs[k.Active].N.Bytes()))
}

// Only returns a keyring with one of the pairs.
func (k *Keyring) Only(id string) *Keyring {
	return &Keyring{Active: id, Pairs: map[string]*rsa.PrivateKey{id: k.Pairs[id]}, Random: k.Random}
}

// Encryption is a segment's key as the manifest holds it.
type Encryption struct {
	DataKey string `json:"dataKey"`
	AAD     []byte `json:"aad"`
}

// Cipher encrypts and decrypts the chunks and indexes of one segment.
type Cipher struct {
	gcm    cipher.AEAD
	aad    []byte
	random io.Reader
}

// NewCipher makes the key of a new segment.
func (k *Keyring) NewCipher() (*Cipher, *Encryption, error) {
	secret := make([]byte, 64)
	if _, err := io.ReadFull(k.Random, secret); err != nil {
		return nil, nil, err
	}
	key, aad := secret[:32], secret[32:]
	wrapped, err := rsa.EncryptOAEP(sha3.New512(), k.Random, &k.Pairs[k.Active].PublicKey, key, nil)
	if err != nil {
		return nil, nil, fmt.Errorf("encrypt with key pair %q: %w", k.Active, err)
	}
	c, err := k.newCipher(key, aad)
	return c, &Encryption{DataKey: k.Active + ":" + base64.StdEncoding.EncodeToString(wrapped), AAD: aad}, err
}

// OpenCipher decrypts the key of a stored segment. k may be nil.
func (k *Keyring) OpenCipher(e *Encryption) (*Cipher, error) {
	id, text := cutLast(e.DataKey, ':')
	wrapped, err := base64.StdEncoding.DecodeString(text)
	if err != nil || id == "" {
		return nil, corrupt("the manifest's dataKey is not ID:BASE64")
	}
	if k == nil || k.Pairs[id] == nil {
		return nil, fmt.Errorf("%w: its key pair %.100q is not in rsm.config.encryption.key.pairs", ErrNoKey, id)
	}
	key, err := rsa.DecryptOAEP(sha3.New512(), nil, k.Pairs[id], wrapped, nil)
	if err != nil {
		return nil, fmt.Errorf("%w: %w %.100q", ErrNoKey, ErrOtherKey, id)
	}
	return k.newCipher(key, e.AAD)
}

func (k *Keyring) newCipher(key, aad []byte) (*Cipher, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, corrupt("the segment's key: %v", err)
	}
	gcm, err := cipher.NewGCM(block)
	return &Cipher{gcm: gcm, aad: aad, random: k.Random}, err
}

// Encrypt appends nonce, ciphertext and tag to dst.
func (c *Cipher) Encrypt(dst, plain []byte) ([]byte, error) {
	var nonce [nonceBytes]byte
	if _, err := io.ReadFull(c.random, nonce[:]); err != nil {
		return nil, err
	}
	return c.gcm.Seal(append(dst, nonce[:]...), nonce[:], plain, c.aad), nil
}

// Decrypt reverses Encrypt, and overwrites sealed.
func (c *Cipher) Decrypt(sealed []byte) ([]byte, error) {
	if len(sealed) < CipherOverhead {
		return nil, corrupt("an encrypted piece has only %d bytes", len(sealed))
	}
	plain, err := c.gcm.Open(sealed[nonceBytes:nonceBytes], sealed[:nonceBytes], sealed[nonceBytes:], c.aad)
	if err != nil {
		return nil, corrupt("an encrypted piece fails its authentication")
	}
	return plain, nil
}
