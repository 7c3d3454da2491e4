// Package slowness checks that no broker is called slow, or drained, where none is sick. Automatic draining is on.
//
//	make test-slowness               # every case, with four minutes of overload
//	make test-slowness ONLY=hiccups  # the cases that match a pattern
//	make full-slowness               # with an hour of overload
//
// It needs root, iproute2 and nftables. Each case has four brokers under a light load. The test reads the controllers'
// logs, and draws its own verdicts from the brokers' reports, as the doctor does. A case also fails if the leaders had
// too few opinions for a verdict. TestSickBrokerIsNoticed shows that the same observer sees a real one.
package slowness
