package footprint

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"weir/internal/common/base/meaning"
)

// ReportKey is the broker key under which DescribeConfigs returns a Report as JSON, if a request names it.
const ReportKey meaning.Report[Report] = meaning.ReportPartitionMemory

// Report is what one broker knows of the memory that topics take.
type Report struct {
	Nodes    []Node    `json:"nodes"`    // all that have a limit
	Creators []Creator `json:"creators"` // the largest among this broker's clients
}

// Creator is a client, with the existing topics that it has created or was the last to add partitions to.
type Creator struct {
	User       string `json:"user"`
	Address    string `json:"address"`
	ClientID   string `json:"clientId"`
	Topics     int    `json:"topics"`
	Partitions int    `json:"partitions"`
}

// RankCreators sums the rows of each user at each address, and returns the largest first. An application may invent a
// client id for each topic, so a sum has the id that accounts for most of it.
func RankCreators(rows []Creator, most int) []Creator {
	byClient := sumCreators(rows, func(c Creator) [3]string { return [3]string{c.User, c.Address, c.ClientID} })
	byHost := sumCreators(byClient, func(c Creator) [3]string { return [3]string{c.User, c.Address} })
	return byHost[:min(len(byHost), most)]
}

// sumCreators adds each row to the first one with its key, and returns the largest sum first.
func sumCreators(rows []Creator, keyOf func(Creator) [3]string) []Creator {
	sums := map[[3]string]Creator{}
	for _, row := range rows {
		if sum, ok := sums[keyOf(row)]; ok {
			sum.Topics += row.Topics
			sum.Partitions += row.Partitions
			row = sum
		}
		sums[keyOf(row)] = row
	}
	return slices.SortedFunc(maps.Values(sums), func(a, b Creator) int {
		return cmp.Or(
			cmp.Compare(b.Partitions, a.Partitions), strings.Compare(a.User, b.User),
			strings.Compare(a.Address, b.Address), strings.Compare(a.ClientID, b.ClientID))
	})
}
