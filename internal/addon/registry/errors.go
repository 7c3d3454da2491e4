package registry

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
)

// Code is an error code of the REST API. Its first three digits are the HTTP status.
type Code int

// The codes that clients know.
const (
	BadRequest            Code = 400
	Unauthenticated       Code = 401
	Forbidden             Code = 40301
	RouteNotFound         Code = 404
	SubjectNotFound       Code = 40401
	VersionNotFound       Code = 40402
	SchemaNotFound        Code = 40403
	SubjectSoftDeleted    Code = 40404
	SubjectNotSoftDeleted Code = 40405
	VersionSoftDeleted    Code = 40406
	VersionNotSoftDeleted Code = 40407
	ConfigNotFound        Code = 40408
	ModeNotFound          Code = 40409
	MethodNotAllowed      Code = 405
	Incompatible          Code = 409
	RequestTooLarge       Code = 413
	UnsupportedMediaType  Code = 415
	InvalidSchema         Code = 42201
	InvalidVersion        Code = 42202
	InvalidLevel          Code = 42203
	InvalidMode           Code = 42204
	NotPermitted          Code = 42205
	StillReferenced       Code = 42206
	IDMismatch            Code = 42207
	InvalidSubject        Code = 42208
	SchemaTooLarge        Code = 42209
	ContextNotEmpty       Code = 42211
	StoreFailed           Code = 50001
	Timeout               Code = 50002
	ForwardingFailed      Code = 50003
	NoLeader              Code = 50004
)

// Status returns the HTTP status of the code.
func (c Code) Status() int {
	if c > 999 {
		return int(c) / 100
	}
	return int(c)
}

// Error is a refusal, and the body of its response.
type Error struct {
	Code    Code   `json:"error_code"`
	Message string `json:"message"`
}

// Error returns the message.
func (e *Error) Error() string { return e.Message }

// Errorf returns an *Error.
func Errorf(code Code, format string, args ...any) error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

// Unmarshal decodes a JSON object of a request. Its errors name fields, not Go's types.
func Unmarshal(data []byte, into any) error {
	err := json.Unmarshal(data, into)
	wrong, ok := errors.AsType[*json.UnmarshalTypeError](err)
	switch {
	case !ok:
		return err
	case wrong.Field == "":
		return errors.New("expected a JSON object")
	}
	return fmt.Errorf("unexpected %.50s in the field %q", wrong.Value, wrong.Field[strings.LastIndexByte(wrong.Field, '.')+1:])
}
