package schemas

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/sr"
	protobuf "google.golang.org/protobuf/proto"

	"weir/internal/addon/registry/proto"
)

// Equal reports whether two encoded values are certain to mean the same. Serializers differ in the order of
// Protobuf's fields, and in JSON's spaces and escapes.
func (e *Encoder) Equal(a, b []byte) bool {
	a, isOwnA := bytes.CutPrefix(a, e.prefix())
	b, isOwnB := bytes.CutPrefix(b, e.prefix())
	if !isOwnA || !isOwnB {
		return false
	}
	if bytes.Equal(a, b) {
		return true
	}
	file, isProtobuf := e.schema.(*proto.Schema)
	switch {
	case isProtobuf:
		first, firstErr := readMessage(file, a)
		second, secondErr := readMessage(file, b)
		return firstErr == nil && secondErr == nil && protobuf.Equal(first, second)
	case e.format == sr.TypeJSON:
		first, firstErr := readJSON(a)
		second, secondErr := readJSON(b)
		return firstErr == nil && secondErr == nil && slices.Equal(first, second)
	}
	return false
}

func readMessage(file *proto.Schema, afterID []byte) (protobuf.Message, error) {
	message, payload, err := newMessage(file, afterID)
	if err != nil {
		return nil, err
	}
	return message, proto.Unmarshal(payload, message)
}

func readJSON(data []byte) ([]json.Token, error) {
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	var tokens []json.Token
	for {
		token, err := decoder.Token()
		if err == io.EOF {
			return tokens, nil
		}
		if err != nil {
			return nil, err
		}
		if text, ok := token.(string); ok && strings.ContainsRune(text, utf8.RuneError) {
			return nil, errors.New("the parser may have replaced an invalid character")
		}
		tokens = append(tokens, token)
	}
}
