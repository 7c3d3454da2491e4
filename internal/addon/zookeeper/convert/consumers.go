package convert

import "strconv"

// Offset is a position that a Scala consumer committed to ZooKeeper.
type Offset struct {
	Group, Topic string
	Partition    int32
	Offset       int64
}

func (c *converter) collectOffsets() {
	for group, n := range c.root.find("consumers").all() {
		if len(n.find("ids").names()) > 0 {
			c.report(Risk, "consumers that coordinate through ZooKeeper", group, "they stop working; move them to a client that uses bootstrap.servers")
		}
		before := len(c.result.Offsets)
		for topic, partitions := range n.find("offsets").all() {
			for name, stored := range partitions.all() {
				partition, isID := parseID(name)
				offset, err := strconv.ParseInt(string(stored.Data), 10, 64)
				if !isID || int(partition) >= c.topics[topic] || err != nil || offset < 0 {
					c.report(Advice, "offsets in ZooKeeper that are left out", "/consumers/"+group+"/offsets/"+topic+"/"+name,
						"the partition does not exist, or the value is not an offset")
					continue
				}
				c.result.Offsets = append(c.result.Offsets, Offset{Group: group, Topic: topic, Partition: partition, Offset: offset})
			}
		}
		if len(c.result.Offsets) > before {
			c.report(Advice, "groups with offsets in ZooKeeper", group, "the export writes them to a file, and prints the command that imports it")
		}
	}
}
