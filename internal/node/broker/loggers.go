package broker

import (
	"context"
	"log/slog"

	"weir/internal/common/base/loggers"
	"weir/internal/node/api/adminlog"
	"weir/internal/node/network/accesslog"
)

// log is the logger of a part of this node; see packages loggers and notice.
func (b *Broker) log(part string) *slog.Logger { return b.notices.Attach(b.o.Loggers.Logger(part)) }

func (b *Broker) adminLog() *adminlog.Log { return adminlog.New(b.log(loggers.Admin), b.clock) }

func (b *Broker) configureAccessLog() {
	b.accessLog.SetEnabled(accesslog.IsConfigured(b.currentConfig()))
}

func (b *Broker) runAccessLog(ctx context.Context) error {
	b.accessLog.Run(ctx)
	return nil
}

// flushAccessLog writes the lines of the last requests, which can outlast the tasks.
func (b *Broker) flushAccessLog(ctx context.Context, _ ending) error {
	b.accessLog.Flush(ctx)
	return nil
}
