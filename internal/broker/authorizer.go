package broker

import (
	"weir/internal/base/loggers"
	"weir/internal/broker/authorizer"
)

func (b *Broker) openAuthorizer() error {
	policy, err := authorizer.ReadPolicy(b.o.Static)
	if err != nil {
		return err
	}
	b.authorizer = authorizer.New(authorizer.Options{
		Policy: policy, Image: b.image, CaughtUp: b.metalog.CaughtUp, Clock: b.clock, Logger: b.log(loggers.Authorizer),
	})
	b.quorum.Subscribe(b.authorizer)
	return nil
}
