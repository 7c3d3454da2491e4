package doctor

import (
	"strings"
	"time"

	"weir/internal/common/base/notice"
)

var clientRules = []noticeRule{
	{
		kind: notice.TransactionInterrupted, title: "the producer of %s was fenced after a power cut or an unclean election",
		effect: "its coordinator has lost the producer's latest epoch, so its open transaction cannot commit",
		fix:    "restart the application if it has not continued by itself",
	},
	{
		kind: notice.TransactionResolved, title: "a hanging transaction in topic %s was ended",
		effect: "it was aborted unless its commit was stored, and may have another outcome in other partitions",
		fix:    "check the outcome of that transaction; " + flushAdvice,
	},
	{
		kind: notice.TransactionsUnchecked, severity: Risk, title: "broker %s cannot check whether open transactions hang",
		effect: "read_committed consumers stop at a hanging transaction",
		fix:    "bring the replicas of __transaction_state back, and with ACLs allow the brokers to READ that topic",
	},
	{
		kind: notice.TransactionTimedOut, title: "a transaction of %s was aborted by its timeout",
		effect: "read_committed consumers had to wait for it, and never get its records",
		fix:    "unless its producer had died, commit sooner or raise the producer's transaction.timeout.ms",
	},
	{
		kind: notice.TransactionTimeoutRefused, title: "the transaction timeout of %s is refused", effect: "the producer cannot start",
		fix: "lower the producer's transaction.timeout.ms, or raise transaction.max.timeout.ms on all brokers and restart them",
	},
	{
		kind: notice.TransactionalIDExpired, title: "the transactional id %s has expired or has another producer", effect: "its transactions fail",
		fix: "restart the producer; if it pauses for longer than transactional.id.expiration.ms, raise that",
	},
	{
		kind: notice.AccessDenied, title: "requests of %s are denied", effect: "no ACL allows them",
		fix: "if it is to have this right, add it with weir acl allow, or to the files of weir apply",
	},
	{
		kind: notice.ClientThrottled, title: "a quota delays %s", effect: "its requests wait, so it may fall behind or time out",
		fix: "if that is not intended, raise the quota; weir quota list shows the quotas",
	},
	{
		kind: notice.RequestTooLarge, title: "requests from %s are too large", effect: "the broker closes the connection",
		fix: "lower the client's max.request.size, or raise socket.request.max.bytes; a client with another protocol looks the same",
	},
	{
		kind: notice.TokenExpired, title: "sessions of %s expire", effect: "the broker closes the connection",
		fix: "renew the token in time, and use a client that re-authenticates",
	},
	{
		kind: notice.CertificateExpiring, state: true, title: "a certificate of listener %s expires soon",
		effect: "after that, new TLS connections fail",
		fix:    "replace the keystore; for a bundle, run weir cluster renew (docs/operate/routine.md)",
		refine: func(c *Cluster, n Notice, f *Finding) bool {
			at, ok := n.expiry()
			if ok && at.Sub(c.Now) < 24*time.Hour {
				f.Severity = Risk
			}
			if ok && at.Before(c.Now) {
				f.Title = strings.TrimSuffix(f.Title, "expires soon") + "has expired"
				f.Why = strings.TrimPrefix(f.Why, "after that, ")
			}
			return true
		},
	},
}
