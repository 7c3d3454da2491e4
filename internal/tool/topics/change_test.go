package topics

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/cli"
)

func TestRefusedDeletionIsNamed(t *testing.T) {
	err := deletionError([]kmsg.DeleteTopicsResponseTopic{
		{Topic: kmsg.StringPtr("b"), ErrorCode: kerr.TopicAuthorizationFailed.Code}, {Topic: kmsg.StringPtr("a")},
	})
	var f *cli.Failure
	if !errors.As(err, &f) || f.Hint != "refused for b" {
		t.Errorf("%#v", err)
	}
}
