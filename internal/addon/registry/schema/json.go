package schema

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"unicode/utf8"
)

// ErrRepeatedKey is the error for JSON whose meaning depends on which of two members a reader takes.
var ErrRepeatedKey = errors.New("an object has the same key twice")

// CheckJSON returns an error unless the input of Encode is one JSON value with one meaning.
func CheckJSON(value []byte) error {
	if jsontext.Value(value).IsValid() {
		return nil
	}
	switch err := jsontext.NewDecoder(bytes.NewBuffer(value)).SkipValue(); {
	case !utf8.Valid(value):
		return errors.New("the value is not UTF-8")
	case errors.Is(err, jsontext.ErrDuplicateName):
		return ErrRepeatedKey
	case err != nil:
		return fmt.Errorf("the value is not JSON: %w", err)
	}
	return errors.New("the value is not JSON: text follows it")
}
