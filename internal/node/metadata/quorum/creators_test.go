package quorum

import (
	"strings"
	"testing"
	"unique"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/limit"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/common/security/principal"
	"weir/internal/node/metadata/image"
)

// The next tests keep the memory for creators bounded by the topics that exist.

func TestRefusedOrValidatedTopicHasNoCreator(t *testing.T) {
	code := kerr.PolicyViolation.Code
	created := &kmsg.CreateTopicsResponse{Topics: []kmsg.CreateTopicsResponseTopic{{}, {ErrorCode: code}}}
	grown := &kmsg.CreatePartitionsResponse{Topics: []kmsg.CreatePartitionsResponseTopic{{}, {ErrorCode: code}}}
	for onlyValidates, want := range map[bool]int{false: 1, true: 0} {
		if got := listGrownTopics(&kmsg.CreateTopicsRequest{ValidateOnly: onlyValidates}, created); len(got) != want {
			t.Errorf("%d topics count as created, want %d", len(got), want)
		}
		if got := listGrownTopics(&kmsg.CreatePartitionsRequest{ValidateOnly: onlyValidates}, grown); len(got) != want {
			t.Errorf("%d topics count as grown, want %d", len(got), want)
		}
	}
}

func TestCreatorIsForgottenWithItsTopic(t *testing.T) {
	replay := func(img *image.Image, changes ...records.Metadata) *image.Delta {
		d := image.NewDelta(img)
		for _, r := range changes {
			if err := d.Replay(records.Versioned{Record: r}); err != nil {
				t.Fatal(err)
			}
		}
		return d
	}
	create := &records.TopicRecord{Name: "orders", TopicID: uuid.UUID{1}}
	remove := &records.RemoveTopicRecord{TopicID: create.TopicID}
	for name, d := range map[string]*image.Delta{
		"in a later image":  replay(replay(image.New(), create).Apply(image.Provenance{Offset: 1}), remove),
		"in the same image": replay(image.New(), create, remove),
	} {
		l := &PartitionLimit{Limit: (*limit.Set)(nil).Register(limit.Spec{})}
		l.creators = map[string]unique.Handle[limit.Client]{create.Name: {}}
		l.Apply(d.Apply(image.Provenance{Offset: 2}), d)
		if len(l.creators) > 0 {
			t.Errorf("the creator outlives a deletion %s", name)
		}
	}
}

func TestCreatorsNamesAreShortened(t *testing.T) {
	long := strings.Repeat("x", 10*maxNameBytes)
	got := Origin{Principal: principal.User(long), ClientID: &long}.describe()
	if len(got.Principal) != maxNameBytes || len(got.ID) != maxNameBytes {
		t.Errorf("the names have %d and %d bytes", len(got.Principal), len(got.ID))
	}
}
