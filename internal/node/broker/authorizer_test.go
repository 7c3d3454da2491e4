package broker_test

import (
	"fmt"
	"net"
	"sync"
	"testing"

	"weir/internal/common/base/vfs/memfs"
	"weir/internal/node/broker"
)

const (
	sharedClusterID = "4L6g3nShT-eMCtK--X86sw"
	withAuthorizer  = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n"
)

// findFreeAddresses is for voters, which must know each other's ports before they start.
func findFreeAddresses(t *testing.T, n int) (addresses []string) {
	t.Helper()
	for range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		addresses = append(addresses, l.Addr().String())
	}
	return addresses
}

func TestQuorumWithoutSuperUsersStartsAndRestarts(t *testing.T) {
	addresses := findFreeAddresses(t, 2)
	var files [2]string
	var disks [2]*memfs.FS
	for id := range files {
		files[id] = withAuthorizer + fmt.Sprintf(`allow.everyone.if.no.acl.found=true
process.roles=broker,controller
node.id=%d
listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://%s
controller.listener.names=CONTROLLER
controller.quorum.voters=0@%s,1@%s
broker.session.timeout.ms=1000
broker.heartbeat.interval.ms=100
log.dirs=/data/a`, id, addresses[id], addresses[0], addresses[1])
		disks[id] = formatForCluster(t, files[id], sharedClusterID)
	}
	for _, round := range []string{"first start", "restart"} {
		var nodes [2]*broker.Broker
		var starts sync.WaitGroup
		for id := range nodes {
			starts.Go(func() {
				var err error
				if nodes[id], err = startNode(t, files[id], disks[id], new(logBuffer)); err != nil {
					t.Errorf("%s of node %d: %v", round, id, err)
				}
			})
		}
		starts.Wait()
		for _, b := range nodes {
			if b != nil {
				b.Kill()
			}
		}
		if t.Failed() {
			return
		}
	}
}
