package api

import (
	"errors"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/loggers"
	"weir/internal/node/metadata/quorum"
)

func TestTopicWithoutRoomIsNotCreatedAndItsClientMayWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1, 1)
		r.register(1)
		var created []string
		m := &Metadata{
			NodeID: 1, Images: r.images, Clock: r.clock, Waits: r.newWaits(), AutoCreate: true,
			Logger: slog.New(slog.DiscardHandler), FailureLines: loggers.NewLimiter(1, 1),
			Controller: topicCreator(func(name string) int16 {
				created = append(created, name)
				r.addLedTopic(name)
				return 0
			}),
			CheckMemory: func(_ quorum.Origin, topic kmsg.CreateTopicsRequestTopic) error {
				if topic.Topic == "large" {
					return errors.New("no room")
				}
				return nil
			},
		}
		refused := r.describeTopic(m, 12, kmsg.MetadataRequestTopic{Topic: new("large")})
		if err := kerr.ErrorForCode(refused.ErrorCode); !kerr.IsRetriable(err) {
			t.Errorf("the refused topic has the error %v", err)
		}
		r.describeTopic(m, 12, kmsg.MetadataRequestTopic{Topic: new("small")})
		if !slices.Equal(created, []string{"small"}) {
			t.Errorf("created %q", created)
		}
	})
}

// The results of a member's patterns are charged to this principal.
func TestMemberCarriesItsPrincipal(t *testing.T) {
	r := newSecuredRig(t)
	r.withMeteredCall("shop", "till", &kmsg.MetadataRequest{Version: 1}, func(c *Call) {
		if got := member(c).Principal; got != "User:shop" {
			t.Errorf("got %q", got)
		}
	})
}
