package schemas

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"syscall"

	"github.com/twmb/franz-go/pkg/sr"
)

// The kinds of failure that Explain wraps.
var (
	ErrNotFound    = errors.New("the schema registry does not have it")
	ErrForbidden   = errors.New("the schema registry denies access")
	ErrUnavailable = errors.New("the schema registry is unavailable") // it may work later, or with other settings
)

// Explain describes an error of the registry's client, and returns nil for nil.
func Explain(err error) error {
	if response, ok := errors.AsType[*sr.ResponseError](err); ok {
		return explainResponse(response)
	}
	if tooLarge, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return fmt.Errorf("the schema registry's response has more than %d MiB", tooLarge.Limit>>20)
	}
	if failure, ok := errors.AsType[*url.Error](err); ok {
		if errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) {
			return fmt.Errorf("%w: the server closed the connection (%w); are the URL's port and scheme right?",
				ErrUnavailable, failure.Err)
		}
		return fmt.Errorf("%w: %w", ErrUnavailable, failure.Err)
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("%w: it did not respond in time", ErrUnavailable)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	return nil
}

// explainResponse repeats only the messages of the registry itself, and none about a login, since a proxy may echo credentials.
func explainResponse(r *sr.ResponseError) error {
	status := fmt.Sprintf("status %d %s", r.StatusCode, http.StatusText(r.StatusCode))
	isOwn := r.ErrorCode/100 == r.StatusCode || r.ErrorCode == http.StatusConflict
	if isOwn && r.Message != "" && r.StatusCode != http.StatusUnauthorized {
		status = fmt.Sprintf("%.8000s", r.Message)
	}
	switch code := r.StatusCode; {
	case code == http.StatusNotFound && isOwn:
		return fmt.Errorf("%w: %s", ErrNotFound, status)
	case code == http.StatusNotFound:
		return fmt.Errorf("%w (%s; is the URL right?)", ErrNotFound, status)
	case code == http.StatusUnauthorized:
		return fmt.Errorf("%w without a valid login: %s; check schema.registry.url, and basic.auth.user.info or bearer.auth.token", ErrUnavailable, status)
	case code == http.StatusForbidden:
		return fmt.Errorf("%w: %s", ErrForbidden, status)
	case code < http.StatusBadRequest:
		return fmt.Errorf("%w: %s; redirects to other hosts are not followed", ErrUnavailable, status)
	case code >= http.StatusInternalServerError, code == http.StatusTooManyRequests, code == http.StatusRequestTimeout, code == http.StatusProxyAuthRequired:
		return fmt.Errorf("%w: %s", ErrUnavailable, status)
	}
	return fmt.Errorf("the schema registry refuses: %s", status)
}

// HasCode reports whether an error of the registry's client is a response with this code.
func HasCode(err error, code *sr.Error) bool {
	response, ok := errors.AsType[*sr.ResponseError](err)
	return ok && response.ErrorCode == code.Code
}
