// Package restoreplan decides what a restore makes of a point of a backup, whether the cluster runs or not.
//
//	plan.go     the plan and its topics
//	topics.go   which topics the flags choose
//	configs.go  the configs that a topic gets
//	groups.go   the positions that groups get
//	hold.go     what waits for weir restore --finish
//	until.go    the points around the time of --until
//	past.go     combines them into the cluster at that time
//	splice.go   combines their copies of one log
//	search.go   where timestamps cut a log
//	explain.go  what the points leave open
//	reader.go   reads a log as it is planned
//	schemas.go  the point's schemas, and those that a cluster lacks
//	space.go    whether the records fit
//	pace.go     --rate
//	risks.go    faults, expiry and protections
package restoreplan
