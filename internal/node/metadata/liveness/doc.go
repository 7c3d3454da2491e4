// Package liveness notices failed nodes, and reports them to the controller and the quorum. It has two parts:
//
//   - A [Watch] notices within milliseconds that a broker's process has exited.
//   - A [Monitor] notices within about a second that a node has fallen silent. It drives package detector, whose
//     comment has the rules for that.
//
// # A process that exits
//
// Every controller keeps a connection to each unfenced broker, and dials again when that connection closes. The only
// proof of an exit is a refused connection at an address that has responded in the same broker epoch: the operating
// system then says that nobody listens there any more. A timeout, an unreachable host, a name that does not resolve or
// another node at the address prove nothing, and are left to the Monitor. If the broker has several addresses, none
// of the others may be merely silent.
//
// For example, broker 2 gets kill -9. The kernel closes its sockets, and each controller dials again. The first dial
// may be reset, since the sockets close one by one. The next, 5 ms later, is refused. The active controller waits 2 ms
// for other brokers of the same machine, and fences all of them with one commit.
//
// A firewall that rejects connections can fake the proof. No record is lost by that, because epochs keep a fenced
// broker from committing. If the broker is unfenced again in the same epoch, it was alive, and the controller that
// fenced it ignores its refusals for five minutes.
//
// Fencing a broker as soon as its connection closes would be quicker still. That was rejected, because proxies and
// firewalls also close the connections of healthy brokers.
package liveness
