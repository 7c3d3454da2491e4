// Package quota tests client quotas on running nodes.
//
// TestRules checks what is throttled, and for how long, with windows so long that the speed of the machine does not matter.
// TestRulesOnKafka confirms the same expectations on Apache Kafka.
// TestReplicationThrottles covers the copies between brokers and disks. TestPausedMove and TestPausedMoveOnKafka cover a throttle
// that is too low for any copy.
//
// TestLoadsAgree puts the same loads on a node of each system, and requires rates and throttle times to agree within 10 %. It takes
// 40 seconds, or three minutes with WEIR_FULL=1, and writes its figures to test/out/quota.json. It leaves out request_percentage, which
// depends on the speed of each server; the rules cover its upper bound, and it shares its formula with the byte rates.
package quota
