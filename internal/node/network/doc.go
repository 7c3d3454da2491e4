// Package network is the server side of Kafka's wire protocol: listeners, connections, the order of requests and
// answers, limits on connections, frames and memory, and the way answers leave. It knows no request: a Handler executes
// them.
//
// # One connection
//
// A goroutine per connection reads a frame, executes it and, as a rule, writes the answer. Only when a Produce is
// answered with wire.Pending (everything appended, waiting for the commit) a second goroutine starts that completes and
// writes the answers still owed, in order; meanwhile the first may read and execute a following Produce. Any other
// request waits until nothing is owed. At most maxPending or maxPendingSyncs answers are owed; then reading stops.
//
//	socket → frame.go   size check, memory budget, pooled buffer
//	       → conn.go    header, order, Handler.Handle
//	       → owed.go    responses that wait for a commit, in order; burst.go wakes followers once for several requests
//	       → answer.go  encode; throttle
//	       → send.go    sendfile(2) or splice(2) (pipes_linux.go) for large regions, one write for the rest → socket
//
// A connection closes after the earlier answers have left: on a bad frame, on wire.Fail, at the end of the peer's
// stream. It closes at once when writing fails or the server's patience at shutdown ends.
//
// sendqueue.go limits what the kernel queues for a peer. unread.go ends the responses of peers that do not read, if the
// node needs their memory or files back, or stops.
//
// # Secured listeners
//
// Before its first request a connection completes the TLS handshake and the SASL login (login.go). session.go is the SASL state
// machine: until it reaches authenticated, only ApiVersions gets to the Handler. transport.go batches TLS records, and file regions
// are copied instead of sent with sendfile. halfopen.go bounds the connections that have not authenticated; their memory comes
// from a budget of its own. handshakes.go decides which TLS handshakes compute next.
//
// # Full listeners
//
// sockets.go divides the open file limit among a node's ports. admission.go counts connections and makes new ones wait.
// displace.go decides which idle connection is closed to end that wait. overflow.go lets other nodes in meanwhile.
//
// # Lock order
//
// Server.mu or overflow.mu, then Conn.mu. admission.mu, hangups.mu, halfOpen.mu, handshakeQueue.mu, ipRates.mu,
// sendQueue.mu and memoryPool.mu are leaves.
// None is held while reading, writing or executing. transport.mu orders the writes of one TLS connection.
package network
