package weirtest

// Dir returns the directory that holds the nodes' data.
func (c *Cluster) Dir() string { return c.dir }
