package api

import (
	"context"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/wire"
	"weir/internal/common/security/acl"
	"weir/internal/node/metadata/image"
	"weir/internal/node/network/prompt"
	"weir/internal/node/replication/partition"
	"weir/internal/node/replication/wholelog"
	"weir/internal/node/storage"
)

// Handle passes a fetch to fetchconsumer.go or fetchfollower.go. Both use the same steps to read (fetchread.go),
// to wait (fetchwait.go) and to respond (fetchresponse.go). README.md lists the waits.

// Fetch reads record batches (API key 1), versions 0–18.
//
//	v0–v3   batches are converted down to message sets v0 (v0–v1) and v1 (v2–v3)
//	v3      max bytes of the whole answer; the first batch comes whole (KIP-74)
//	v4      read committed, aborted transactions
//	v7      sessions (KIP-227), see fetchsession.go
//	v9      current leader epoch (KIP-320)
//	v10     zstd
//	v11     rack of the consumer, which may be sent to a follower near it (KIP-392), see fetchnear.go
//	v12     flexible; last fetched epoch, diverging epoch (KIP-595)
//	v13     topics by id (KIP-516)
//	v14     OFFSET_MOVED_TO_TIERED_STORAGE for followers (KIP-405), see fetchremote.go
//	v15     replica state instead of replica id (KIP-903)
//	v16     addresses of new leaders (KIP-951)
//	v18     follower's high watermark (KIP-1166)
type Fetch struct {
	NodeID   int32
	Images   Images
	Replicas Replicas
	Sessions *Sessions
	Clock    clock.Clock
	Buffers  *batch.Pool
	MaxBytes int // fetch.max.bytes: bounds what a consumer or a follower may ask for
	// NearRacks sends consumers to followers of their rack (replica.selector.class).
	NearRacks bool
	// Throttle bounds what followers of throttled partitions get that are not in
	// sync (KIP-73); nil: nothing does.
	Throttle Throttle
	// Starts lets go of followers' fetches when they have more to ask for; nil: nobody does.
	Starts Starts
	// Followers is notified of each follower's fetch; it may be nil.
	Followers Followers
	// Remote is nil without tiered storage.
	Remote  wholelog.Remote
	Prompts Prompts
	CutOff  CutOff

	failover atomic.Pointer[prompt.Failover]
	copies   storage.CopyPool
}

// Followers tracks which brokers reach this one. Fetched reports false if the sender's broker epoch is not the registered one.
type Followers interface {
	Fetched(follower int32, epoch int64, req *kmsg.FetchRequest) bool
	// NoteServed takes the size of the records in a response, also in that to a consumer.
	NoteServed(replica int32, bytes int64)
}

// Starts tells when this broker begins to lead partitions of which a follower has a
// replica, a registered broker: next is closed then, and just says that it began to moments ago, so that a
// fetch should wait no longer than replication.StartWait.
type Starts interface {
	Starts(follower int32) (next <-chan struct{}, just bool)
}

// Key is Fetch.
func (*Fetch) Key() kmsg.Key { return kmsg.Fetch }

// fetchRules is where the shared steps treat consumers and followers differently.
type fetchRules interface {
	// authorize checks the right to read a partition, before its existence is revealed.
	authorize(p *fetchPart) error
	// checkReplica refuses a partition whose replica does not serve this client.
	checkReplica(p *fetchPart) error
	// read completes the request, reads the partition and fills its row. The row had previousSize bytes before.
	read(p *fetchPart, q partition.ReadRequest, previousSize int64) readOutcome
	// mayAwaitEpoch reports whether to hold a partition for which the client knows a newer leader epoch.
	mayAwaitEpoch(p *fetchPart) bool
	// explainError follows every error that is put into a row.
	explainError(p *fetchPart, err error, hint leaderHint)
}

// fetchState is the state of one request, which holds its session's busy lock throughout.
type fetchState struct {
	handler   *Fetch
	call      *Call
	req       *kmsg.FetchRequest
	session   *fetchSession
	rules     fetchRules   // the consumerFetch or followerFetch that embeds this
	replicaID int32        // as the client gives it; negative for a consumer
	isFull    bool         // the response lists every partition, not only those with news
	img       *image.Image // replaced whenever the fetch is woken

	// size is the sum of the sizes of the rows, and size + budget is the response's limit. Only a first batch makes
	// budget negative, and only downConvert lowers the limit.
	size     int64
	budget   int
	minBytes int // at most the limit

	reserved int64 // memory that is charged for down-conversion
	memory   int64 // memory that is charged for remote reads and copies of batches

	isExhausted bool // there is more than may be read, so a wait would gain nothing
	isUrgent    bool // the response has an error or a direction that the client needs now
	wasWoken    bool
	isLoading   bool // the latest pass has left a partition unread until the remote store delivers

	// order lists the partitions whose row is not nil, in the order of their first reads.
	order []*fetchPart
	// held has the partitions that wait for a leader epoch, with the error that they get if it does not come.
	held map[*fetchPart]error

	spareRows  []wire.FetchPartition // allocated, but not in use yet
	firstRow   [1]wire.FetchPartition
	firstOrder [4]*fetchPart
}

// Handle finds the request's session, and serves it by the rules for a consumer or for a follower.
func (h *Fetch) Handle(ctx context.Context, c *Call, r kmsg.Request) wire.Response {
	req := as[*kmsg.FetchRequest](r)
	replicaID, brokerEpoch := req.ReplicaID, int64(-1)
	if req.Version >= 15 {
		replicaID, brokerEpoch = req.ReplicaState.ID, req.ReplicaState.Epoch
	}
	c.fromFollower = replicaID >= 0
	if c.fromFollower && h.Followers != nil {
		isRegistered := h.Followers.Fetched(replicaID, brokerEpoch, req)
		if !isRegistered {
			return &wire.FetchResponse{Version: req.Version, ErrorCode: kerr.StaleBrokerEpoch.Code}
		}
	}

	owner := c.sessionOwner()
	session, isFull, err := h.Sessions.begin(req, owner)
	if err != nil {
		return &wire.FetchResponse{Version: req.Version, ErrorCode: code(err)}
	}
	defer h.Sessions.end(session)
	session.replicaID.Store(replicaID)
	session.update(req)
	if !isFull && len(session.parts) == 0 {
		h.Sessions.remove(session.id, owner) // as in Kafka, a session that has become empty ends
		return &wire.FetchResponse{Version: req.Version}
	}

	state := fetchState{
		handler: h, call: c, req: req, session: session, replicaID: replicaID, isFull: isFull, img: h.Images.Image(),
	}
	if c.fromFollower {
		follower := &followerFetch{fetchState: state, brokerEpoch: brokerEpoch}
		return follower.serve(ctx)
	}
	consumer := &consumerFetch{fetchState: state}
	return consumer.serve(ctx)
}

func (c *Call) sessionOwner() acl.Subject {
	if c.authorizer == nil {
		return acl.Subject{}
	}
	owner := c.Subject()
	owner.Principal.Groups = nil // the session outlives a token; see reauthorize
	return owner
}

// responseLimit returns how many bytes of records a response may have, before any quota.
func (h *Fetch) responseLimit(req *kmsg.FetchRequest) int {
	limit := h.MaxBytes
	if req.Version >= 3 {
		limit = min(limit, max(int(req.MaxBytes), 0))
	}
	if req.Version < 4 {
		limit = min(limit, maxConverted)
	}
	return limit
}

// start prepares for the first read. The caller must defer finish.
func (f *fetchState) start(rules fetchRules, limit int) {
	f.rules = rules
	f.budget = limit
	f.minBytes = min(int(f.req.MinBytes), limit)
	f.order = f.firstOrder[:0]
	f.spareRows = f.firstRow[:]
}

// finish detaches the rows from the session, which outlives them.
func (f *fetchState) finish() {
	for _, p := range f.order {
		p.row = nil
	}
}
