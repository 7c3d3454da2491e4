package groupruntime

import (
	"testing"
	"time"

	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/coordinator/group/streams"
)

func TestCrashedConsumerIsEvicted(t *testing.T) {
	runUnderEachProtocol(t, map[string]func(a *application){
		"beside a survivor": func(a *application) {
			crashed, survivor := a.addClient(), a.addClient()
			crashed.conn.close()
			pass(4 * time.Second)
			crashed.wantMember(true)
			pass(4 * time.Second)
			crashed.wantMember(false)
			survivor.wantMember(true)
		},
		"when its successor has waited": func(a *application) {
			crashed := a.addClient()
			crashed.conn.close()
			pass(90 * time.Second)
			if successor := a.newClient(); a.protocol == classicProtocol {
				successor.join()
			} else {
				successor.beat()
			}
			pass(4 * time.Second)
			crashed.wantMember(true)
			pass(time.Second)
			crashed.wantMember(false)
		},
		"after an earlier outage and a move": func(a *application) {
			crashed, survivor := a.addClient(), a.addClient()
			a.takeOver()
			crashed.beat()
			crashed.conn.close()
			pass(30 * time.Second)
			crashed.reconnect()
			survivor.beat()
			crashed.conn.close()
			pass(8 * time.Second)
			crashed.wantMember(false)
		},
	})
}

func TestConsumerThatCrashesInARebalanceIsEvicted(t *testing.T) {
	inApplication(t, classicProtocol, func(a *application) {
		leader := a.addClient()
		a.addClient()
		unanswered(a.rig, "the join", leader.join())
		leader.conn.close()
		pass(5 * time.Second)
		leader.wantMember(false)
	})
}

func TestSurvivorsHurryOnlyAroundAnEviction(t *testing.T) {
	for _, protocol := range []string{classic.Consumer, streams.Protocol} {
		inApplication(t, protocol, func(a *application) {
			crashed, survivor := a.addClient(), a.addClient()
			usual := survivor.interval
			crashed.conn.close()
			for _, want := range []time.Duration{hurriedHeartbeat, hurriedHeartbeat, usual} {
				pass(4 * time.Second)
				survivor.beat()
				if survivor.interval != want || usual != 5*time.Second {
					a.Errorf("%s: the interval is %v after %v, want %v", protocol, survivor.interval, usual, want)
				}
			}
		})
	}
}

func TestLiveConsumerIsNotEvicted(t *testing.T) {
	cases := map[string]func(a *application){}
	for name, disturb := range map[string]func(c, peer *client){
		"it reconnects": func(c, _ *client) {
			c.conn.close()
			pass(4 * time.Second)
			c.reconnect()
		},
		"it is silent": func(_, _ *client) {},
		"it commits on another connection": func(c, _ *client) {
			first := c.conn
			c.conn = newFakeConn()
			c.commit(1)
			first.close()
		},
		"it sends heartbeats rarely": func(c, _ *client) {
			for _, pause := range []time.Duration{20 * time.Second, time.Second} {
				pass(pause)
				c.commit(1)
				c.beat()
			}
			c.conn.close()
			pass(22 * time.Second)
			c.reconnect()
		},
		"the broker closes": func(c, _ *client) {
			c.conn.byPeer = false
			c.conn.close()
		},
		"a proxy restarts slowly": func(c, peer *client) {
			c.conn.close()
			peer.conn.close()
			pass(30 * time.Second)
			peer.reconnect()
		},
		"the coordinator moves": func(c, peer *client) {
			c.conn.close()
			c.app.takeOver()
			peer.reconnect()
		},
		"the setting is turned off": func(c, _ *client) {
			c.conn.close()
			c.app.disconnectTimeout.Store(0)
		},
	} {
		cases[name] = func(a *application) {
			c, peer := a.addClient(), a.addClient()
			disturb(c, peer)
			pass(3 * pruneInterval)
			c.wantMember(true)
		}
	}
	runUnderEachProtocol(t, cases)
}

func TestOnlyDynamicConsumersAreEvicted(t *testing.T) {
	disconnectForLong := func(a *application, instance *string) {
		c := a.newClient()
		c.instance = instance
		a.rebalance()
		a.addClient()
		c.conn.close()
		pass(3 * pruneInterval)
		c.reconnect()
	}
	runUnderEachProtocol(t, map[string]func(a *application){
		"static": func(a *application) { disconnectForLong(a, new("instance")) },
	})
	inApplication(t, classicProtocol, func(a *application) {
		a.protocolType = "connect"
		disconnectForLong(a, nil)
	})
}

func TestTrackedConnectionsAreBounded(t *testing.T) {
	countConns := func(a *application) int {
		n, err := inLoop(a.ctx, a.groups, 0, func(m *member, _ groupView, to func(int, error)) (groupResult, error) {
			sum := 0
			for _, g := range m.presence.groups {
				for _, tracked := range g.members {
					sum += len(tracked.conns)
				}
			}
			to(sum, nil)
			return groupResult{}, nil
		})
		if err != nil {
			a.Fatal(err)
		}
		return n
	}
	runUnderEachProtocol(t, map[string]func(a *application){"one member": func(a *application) {
		c := a.addClient()
		for range 3 * maxMemberConns {
			c.reconnect()
		}
		for _, want := range []int{maxMemberConns, 0} {
			pass(pruneInterval)
			if got := countConns(a); got != want {
				a.Errorf("%d connections are tracked, want %d", got, want)
			}
			a.stop()
		}
	}})
}
