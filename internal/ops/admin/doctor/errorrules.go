package doctor

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/notice"
)

// manyErrors is the count from which errors are more than a restart or a slip at the command line.
const manyErrors = 5

// manyProbes is the count from which a client does more than check whether a topic exists.
// Such checks never allow the topic's creation, but neither do the producers of some libraries.
const manyProbes = 20

const readClientLog = "read the client's log; retrying does not end this error"

// missingTopicFix names the restore first, because a new topic of the same name blocks it.
const missingTopicFix = "if the topic was deleted by mistake, bring it back from a backup with weir restore; " +
	"otherwise correct the name in the application, or create the topic"

// errorRules name the clients and ids that keep getting an error which no other rule explains.
var errorRules = []noticeRule{
	{
		kind: notice.TopicMissing, least: repeated, title: "clients ask for the topic %s, which does not exist",
		effect: "if they are producers, their writes fail",
		fix:    missingTopicFix,
		refine: func(c *Cluster, n Notice, _ *Finding) bool {
			if n.Details["allows_creation"] == "false" && n.Count < manyProbes {
				return false
			}
			subscribes := func(g Group) bool { return slices.Contains(subscribed(g.Status), n.Subject) }
			return c.latest().Topic(n.Subject) == nil && !slices.ContainsFunc(c.Groups, subscribes) // see missingTopics
		},
	},
	{
		kind: notice.TransactionError, least: repeated, title: "the transactional id %s gets errors again and again",
		effect: "its transactions fail", fix: readClientLog,
		refine: func(c *Cluster, n Notice, f *Finding) bool {
			if n.Details["aborts_in_a_row"] != "" {
				f.Why = "its producer aborts every transaction, so read_committed consumers get nothing from it; " +
					n.evidence(false)
				f.Cures[0].What = "read the producer's log for the error that makes it abort"
				return true
			}
			for _, cause := range []notice.Kind{notice.TransactionTimedOut, notice.TransactionInterrupted} {
				if explained, ok := c.Notices[cause][n.Subject]; ok && explained.isRecent() {
					return false
				}
			}
			return adviseOnError(c, n, f)
		},
	},
	{
		kind: notice.ClientError, least: manyErrors, title: "client %s gets errors again and again",
		effect: "its requests fail", fix: readClientLog, refine: adviseOnError,
	},
}

// adviseOnError gives the fix for the errors whose names do not suggest one.
func adviseOnError(c *Cluster, n Notice, f *Finding) bool {
	switch n.Details["error"] {
	case kerr.OutOfOrderSequenceNumber.Message: // it follows each batch that a full disk has refused
		return !c.hasFullDisk()
	case kerr.ProducerFenced.Message, kerr.InvalidProducerEpoch.Message:
		f.Cures[0].What = "give each running producer its own transactional.id: one that starts fences the other"
	case kerr.UnknownTopicOrPartition.Message:
		f.Cures[0].What = "check the producer's topic and partition numbers, or restart it if its topic was deleted"
	case notice.LoginFailed:
		f.Cures[0].What = "correct its credentials or security.protocol; the broker logs the reason with its address"
	case kerr.IllegalSaslState.Message:
		f.Cures[0].What = "correct its security.protocol or port: the listener expects no SASL login"
	}
	return true
}
