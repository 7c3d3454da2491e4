package topics

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/ops/admin"
	"weir/internal/ops/cli"
)

func TestRefusedDeletionIsNamed(t *testing.T) {
	err := firstRefusal([]admin.TopicResult{{Topic: "b", Err: kerr.TopicAuthorizationFailed}, {Topic: "a"}})
	var f *cli.Failure
	if !errors.As(err, &f) || f.Hint != "refused for b" {
		t.Errorf("%#v", err)
	}
}
