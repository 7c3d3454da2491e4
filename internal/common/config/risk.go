package config

import (
	"fmt"
	"slices"
)

// Risk names what a change of a dynamic key can harm. Package admin has the rule for each.
type Risk string

// The values of the table's column "risk".
const (
	RiskNone       Risk = "none"
	RiskAge        Risk = "age"        // a lower value deletes records by their age
	RiskSize       Risk = "size"       // a lower value deletes records by their partition's size
	RiskTombstones Risk = "tombstones" // a lower value deletes tombstones sooner
	RiskCompaction Risk = "compaction" // a lower value compacts sooner
	RiskCleanup    Risk = "cleanup"    // another policy deletes other records
	RiskTiering    Risk = "tiering"    // false deletes the topic's records in remote storage
	RiskObjects    Risk = "objects"    // false deletes objects that another cluster may use
	RiskElection   Risk = "election"   // true lets a replica lead that lacks acknowledged records
	RiskSync       Risk = "sync"       // false acknowledges records that are not on disk
	RiskCommit     Risk = "commit"     // false acknowledges records that only the leader has
	RiskMinimum    Risk = "minimum"    // a high value stops writes, and a low one acknowledges a single copy
	RiskRacks      Risk = "racks"      // a lower value, or false, acknowledges records that fewer sites have
	RiskBatch      Risk = "batch"      // a tiny value refuses nearly every batch for its size
	RiskTimestamp  Risk = "timestamp"  // a tiny value refuses nearly every batch for its time
	RiskSchemas    Risk = "schemas"    // the topic begins or ceases to refuse records
	RiskRule       Risk = "rule"       // the defaults or the existing topics may break the rule
	RiskAccess     Risk = "access"     // a wrong value cuts off clients and nodes
)

// Risks returns all values of the column.
func Risks() []Risk {
	return []Risk{
		RiskNone, RiskAge, RiskSize, RiskTombstones, RiskCompaction, RiskCleanup, RiskTiering, RiskObjects,
		RiskElection, RiskSync, RiskCommit, RiskMinimum, RiskRacks, RiskBatch, RiskTimestamp, RiskSchemas, RiskRule,
		RiskAccess,
	}
}

func (k *Key) checkRisk() error {
	switch {
	case k.Dynamic && !slices.Contains(Risks(), k.Risk):
		return fmt.Errorf("%s can change while a node runs, so its column risk needs one of %v", k.Name, Risks())
	case !k.Dynamic && k.Risk != "":
		return fmt.Errorf("%s: the column risk is for keys that can change while a node runs", k.Name)
	}
	return nil
}
