package connect

import (
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"

	"weir/internal/ops/console/web"
)

// failure is a failed request. It does not wrap its cause, because pages blame network errors on the Kafka cluster.
type failure struct {
	text      string
	detail    string // what Connect or the network said, which may quote settings
	uncertain bool   // Connect may have acted on the request
}

func (f *failure) Error() string { return f.text }

func describeNetworkError(err error) error {
	op, isOp := errors.AsType[*net.OpError](err)
	_, isUntrusted := errors.AsType[*tls.CertificateVerificationError](err)
	if isUntrusted || isOp && op.Op == "dial" {
		return &failure{text: "The console cannot reach Connect.", detail: err.Error()}
	}
	return &failure{text: "The console got no response from Connect.", detail: err.Error(), uncertain: true}
}

func describeRefusal(path string, status int, body []byte) error {
	f := &failure{text: fmt.Sprintf("Connect responded with HTTP status %d.", status), uncertain: status/100 == 5}
	switch {
	case status/100 == 3:
		f.text += " The console follows no redirects, so it needs Connect's final address."
	case path == "/" && (status == http.StatusBadRequest || status == http.StatusNotFound):
		f.text += " The worker is still starting, or its address has the wrong scheme, port or path."
	case status == http.StatusBadRequest:
		f.text += ` Recent workers refuse all requests about a connector with /, \ or % in its name.`
	case status == http.StatusNotFound:
		f.text += " The connector or task does not exist, or the worker is still starting."
	case status == http.StatusUnauthorized:
		f.text += " The console's credentials for Connect are missing or wrong."
		return f // the body may repeat them
	case status == http.StatusConflict:
		f.text += " Its workers are rebalancing. Retry in a few seconds."
	}
	var refusal struct{ Message string }
	if err := json.Unmarshal(body, &refusal); err == nil { // a proxy's error page is not JSON
		f.detail = refusal.Message
	}
	return f
}

// addDetail adds Connect's own words to an error, but only for an administrator.
func addDetail(r *web.Request, err error) error {
	if f, ok := errors.AsType[*failure](err); ok && f.detail != "" && isAdmin(r) {
		return fmt.Errorf("%w Cause: %.1000s", err, f.detail)
	}
	return err
}
