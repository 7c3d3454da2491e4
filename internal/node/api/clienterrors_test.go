package api

import (
	"log/slog"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/notice"
	"weir/internal/common/security/acl"
)

func TestOnlyLastingErrorsAreCountedAndEachOnce(t *testing.T) {
	r := newSecuredRig(t)
	table := r.node.BrokerTable()
	for err, want := range map[*kerr.Error]notice.Kind{
		{}:                                      "",
		kerr.NotCoordinator:                     "",
		kerr.ConcurrentTransactions:             "",
		kerr.TransactionalIDAuthorizationFailed: "",
		kerr.ProducerFenced:                     notice.TransactionError,
		kerr.InvalidTxnState:                    notice.TransactionError,
		kerr.InvalidProducerIDMapping:           notice.TransactionalIDExpired,
	} {
		board := notice.NewBoard(r.clock.Now)
		req, res := &kmsg.EndTxnRequest{TransactionalID: "id"}, &kmsg.EndTxnResponse{ErrorCode: err.Code}
		c := r.callAs("root", req)
		c.client = nil // it is not in an Envelope
		c.logger = board.Attach(slog.New(slog.DiscardHandler))
		table.reportResponse(c, req, res)
		table.reportOtherError(c, req, res)
		var got notice.Kind
		for _, n := range board.Notices() {
			got += n.Kind
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", err.Message, got, want)
		}
		if want == "" && testing.AllocsPerRun(100, func() { table.reportOtherError(c, req, res) }) > 0 {
			t.Errorf("code %d allocates", err.Code)
		}
	}
}

// auditedDenials denies everything, and counts the denials that would be logged.
type auditedDenials struct {
	Authorizer
	logged int
}

func (a *auditedDenials) Allows(acl.Subject, kmsg.ACLOperation, kmsg.ACLResourceType, string) bool {
	a.logged++
	return false
}

func TestAskingForOnesRightsIsNoDenial(t *testing.T) {
	c := newSecuredRig(t).callAs("ann", kmsg.DescribeCluster.Request())
	audit := &auditedDenials{Authorizer: c.authorizer}
	c.authorizer = audit
	if rights := c.operationsOnCluster(true); rights != 0 || audit.logged != 0 {
		t.Errorf("rights %b, %d denials", rights, audit.logged)
	}
}
