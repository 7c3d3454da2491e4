package drain

import "time"

// MaxLag is how far a drained broker may be behind its leaders and still keep up. It is a time, because the number of
// records in flight grows with the load.
const MaxLag = time.Second
