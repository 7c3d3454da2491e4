package copier

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/addon/mirror/source"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/metadata/mirror"
	"weir/internal/node/replication/mirrored"
	"weir/internal/node/storage"
)

func problemOf(err error) mirror.Problem {
	return mirror.Problem{Cause: source.Classify(err), Message: source.Text(err.Error())}
}

// refusal explains an error code for a topic or partition.
func refusal(code int16) mirror.Problem {
	switch code {
	case kerr.TopicAuthorizationFailed.Code:
		return mirror.Problem{Cause: mirror.Denied, Message: "the source denies access to the topic; the link needs READ and DESCRIBE"}
	case kerr.UnknownTopicOrPartition.Code, kerr.UnknownTopicID.Code:
		return mirror.Problem{Cause: mirror.Missing, Message: "the source has no such topic or partition"}
	}
	return mirror.Problem{Cause: mirror.Failed, Message: "the source responds with " + kerr.TypedErrorForCode(code).Message}
}

// explainWrite returns the problem that an error of write stands for, and whether a retry is useless.
func explainWrite(err error) (problem mirror.Problem, lasting bool) {
	problem = mirror.Problem{Cause: mirror.Failed, Message: source.Text(err.Error())}
	refused, lasting := errors.AsType[*mirrored.UnmirrorableError](err)
	switch {
	case lasting && refused.LostMarker:
		problem.Cause = mirror.Tombstones
	case lasting, errors.As(err, new(*batch.CorruptError)), errors.As(err, new(*storage.BadBatchError)):
		problem.Cause = mirror.Corrupt
	}
	return problem, lasting
}
