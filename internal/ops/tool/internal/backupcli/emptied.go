package backupcli

import (
	"weir/internal/addon/backup"
	"weir/internal/ops/cli"
)

// CheckEmptied refuses to rebuild a cluster from its newest point by default, if the cluster was emptied before that.
func CheckEmptied(p *backup.Point, c Choice) error {
	if p.EmptiedAfter == 0 || c != (Choice{}) {
		return nil
	}
	return cli.Failf("the topics with most of the cluster's records disappeared after point %d; "+
		"give --point %[1]d to restore them, or --point %d for the newest state (%s); "+
		"choose the newest if they were restored since, because the older point lacks all later records",
		p.EmptiedAfter, p.Number, cli.Size(p.Bytes))
}
