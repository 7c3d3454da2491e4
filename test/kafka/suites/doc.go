// Package suites runs test suites that others wrote against Weir: franz-go's own tests, and Apache Kafka's integration
// tests of requests, Java clients, tools, reassignment, quorum, quotas, share consumers and Kafka Streams. Their scripts are
// not part of this repository; the tests run when WEIR_SUITES names their folder.
//
// For each suite a list NAME.pass is kept of what passes on Weir. It only grows: a listed test that fails is a failure
// here, and a test that passes and is not listed is reported. WEIR_SUITES_ADD=1 writes such names into the list (after
// a look: only what passes reliably belongs there, and only what passes on Apache Kafka is ever added).
// A name is removed only if the test itself has a race, or expects what docs/reference/differences.md rules out.
//
// A run takes about an hour and writes test/out/suites-NAME-N.json, one file for each run of a script.
// Some tests depend on timing, so it needs a quiet machine.
//
// Environment:
// WEIR_SUITES_LOGS (the folder for logs and results; test/out/suites otherwise), SUITES_HOME (where the scripts keep what
// they download; ~/.cache/suites otherwise), WEIR_BIN as in package testnode.
package suites
