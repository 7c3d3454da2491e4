package schemas

import (
	"errors"
	"io"
	"net/url"
	"strings"
	"syscall"
	"testing"
)

func TestOnlyAClosedConnectionQuestionsThePort(t *testing.T) {
	for cause, want := range map[error]bool{io.EOF: true, syscall.ECONNRESET: true, syscall.ETIMEDOUT: false} {
		err := Explain(&url.Error{Err: cause})
		if !errors.Is(err, ErrUnavailable) || strings.Contains(err.Error(), "port and scheme") != want {
			t.Errorf("%v: got %v", cause, err)
		}
	}
}
