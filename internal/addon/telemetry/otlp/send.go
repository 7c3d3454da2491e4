package otlp

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"weir/internal/common/base/backoff"
	"weir/internal/common/base/clock"
)

const (
	attempts     = 3
	firstBackoff = time.Second
	maxBackoff   = 30 * time.Second
	maxResponse  = 64 << 10
	contentType  = "application/x-protobuf"
)

// statusError is a collector's refusal. It leaves out the body, which may repeat secret headers.
type statusError struct {
	code       int
	retryAfter time.Duration
}

func (e *statusError) Error() string {
	return fmt.Sprintf("the collector responded %d %s", e.code, http.StatusText(e.code))
}

// retriable reports the codes after which OTLP allows a retry.
func (e *statusError) retriable() bool {
	return e.code == http.StatusTooManyRequests || e.code >= http.StatusBadGateway && e.code <= http.StatusGatewayTimeout
}

func refusesContent(err error) bool {
	status, ok := errors.AsType[*statusError](err)
	return ok && (status.code == http.StatusBadRequest || status.code == http.StatusRequestEntityTooLarge)
}

// send posts a body, with retries, and returns how many of its data points the collector rejected.
func (e *Exporter) send(body []byte) (rejected int64, err error) {
	least, pause := firstBackoff, backoff.Delay[time.Duration]{}
	for attempt := 1; e.ctx.Err() == nil; attempt++ {
		rejected, err = e.post(body)
		status, refused := errors.AsType[*statusError](err)
		if err == nil || attempt == attempts || refused && !status.retriable() {
			return rejected, err
		}
		if refused {
			least = max(least, status.retryAfter)
		}
		clock.Sleep(e.ctx, e.o.Clock, pause.Next(least, maxBackoff))
	}
	return 0, errClosed
}

func (e *Exporter) post(body []byte) (rejected int64, err error) {
	ctx, cancel := clock.WithTimeout(e.ctx, e.o.Clock, e.o.Timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, e.o.Endpoint.String(), bytes.NewReader(body))
	if err != nil {
		return 0, withoutURL(err)
	}
	maps.Copy(req.Header, e.o.Headers)
	req.Header.Set("Content-Type", contentType)
	res, err := e.client.Do(req)
	if err != nil && ctx.Err() != nil && e.ctx.Err() == nil {
		return 0, fmt.Errorf("no response within %v (weir.telemetry.otlp.timeout.ms)", e.o.Timeout)
	} else if err != nil {
		return 0, withoutURL(err)
	}
	defer func() { _ = res.Body.Close() }() // the status has decided the outcome
	response, err := io.ReadAll(io.LimitReader(res.Body, maxResponse))
	if res.StatusCode/100 != 2 {
		seconds, _ := strconv.ParseUint(res.Header.Get("Retry-After"), 10, 16) // 0 if it is absent or a date
		return 0, &statusError{res.StatusCode, time.Duration(seconds) * time.Second}
	}
	var points uint64
	if err == nil && res.Header.Get("Content-Type") == contentType {
		points, err = rejectedPoints(response)
	}
	if err != nil { // the collector has the metrics, so a retry would duplicate them
		e.warn("cannot read the collector's response", "err", err)
	}
	return int64(min(points, math.MaxInt32)), nil
}

// withoutURL removes the URL, whose query may hold a token, from an error of net/http.
func withoutURL(err error) error {
	if wrapped, ok := errors.AsType[*url.Error](err); ok {
		return wrapped.Err
	}
	return err
}
