package doctor

import (
	"fmt"
	"slices"
	"time"

	"weir/internal/ops/cli"
)

func noQuorum(c *Cluster) []Finding {
	why := "no majority of them is alive and connected: nothing can be created or changed, and no partition gets a new leader"
	for _, b := range c.Brokers {
		if !b.Alive() { // a broker that starts without a quorum does not serve either
			why += fmt.Sprintf("; broker %d is down or still waits for a leader", b.ID)
		}
	}
	return []Finding{{
		Severity: Broken, Title: "the controllers have no leader", Why: why,
		Cures: []Cure{{
			What: "start the controllers that are down, which loses nothing: more than half of the voters must run, " +
				"and all of them while one is new or has lost its disk; its log names those that it waits for",
		}, {
			What: `or, if one is permanently lost, read "A voter waits for another" in docs/operate/recovery.md ` +
				"before formatting any",
		}, {
			What: "or, if a majority is permanently lost, stop all nodes and make a survivor the only voter (this shows the plan)",
			Cost: "metadata that the survivor had not received is lost, and lost voters that return with their old disks " +
				"could form a second cluster",
			Command: "weir recover-quorum -c server.properties", LosesData: true,
		}},
	}}
}

func failedDirs(c *Cluster) []Finding {
	var out []Finding
	for _, b := range c.Brokers {
		for _, d := range b.Dirs {
			if d.Error == "" {
				continue
			}
			out = append(out, Finding{
				Severity: Risk, Title: fmt.Sprintf("broker %d has lost the log directory %s", b.ID, d.Path), Nodes: []int32{b.ID},
				Why:   "it could not be read or written (" + d.Error + "): the replicas in it are offline",
				Cures: []Cure{{What: "mend or replace the disk, then restart the broker: it fetches again what is missing"}},
			})
		}
	}
	return out
}

// silent is how long a voter may not have fetched before it counts as gone. A healthy one fetches twice a second.
const silent = 3 * time.Second

func (c *Cluster) deadVoters() []Voter {
	var newest time.Time
	for _, v := range c.Quorum.Voters {
		if v.Seen.After(newest) {
			newest = v.Seen
		}
	}
	return slices.DeleteFunc(slices.Clone(c.Quorum.Voters), func(v Voter) bool {
		return v.ID == c.Quorum.Leader || !v.Stalled && !v.Reformatted && newest.Sub(v.Seen) < silent
	})
}

func deadControllers(c *Cluster) []Finding {
	var out []Finding
	dead := c.deadVoters()
	margin := "if one more controller fails, nothing can be changed any more"
	if spare := (len(c.Quorum.Voters)-1)/2 - len(dead); spare > 0 {
		margin = "the quorum survives the loss of " + cli.Count(spare, "more controller")
	}
	for _, v := range dead {
		f := Finding{
			Severity: Risk, Title: fmt.Sprintf("controller %d does not follow the quorum", v.ID), Nodes: []int32{v.ID},
			Why:   fmt.Sprintf("it has not fetched since %s; %s", seen(v.Seen), margin),
			Cures: []Cure{{What: fmt.Sprintf("start controller %d", v.ID)}},
		}
		if c.responds(v.ID) {
			f.Cures[0] = handoverFix(v.ID)
		}
		if slices.ContainsFunc(c.Brokers, func(b Broker) bool { return b.ID == v.ID && b.Unreachable }) {
			f.Cures[0] = silenceFix(v.ID)
		}
		if v.Directory != "" {
			f.Cures = append(f.Cures, Cure{
				What: "or, if it is permanently gone, take it out of the quorum", Cost: "it has to be added again to vote",
				Command: fmt.Sprintf("weir metadata-quorum %s remove-controller --controller-id %d --controller-directory-id %s", c.ConnectFlags, v.ID, v.Directory),
			})
			if v.Reformatted {
				f.Why = "it was formatted again, and its new directory id has no vote; " + margin
				f.Cures = []Cure{
					{What: "remove the old directory id from the quorum", Command: f.Cures[1].Command},
					{What: fmt.Sprintf("then run weir metadata-quorum add-controller on node %d, "+
						"with its server.properties as --command-config, and --profile if it must log in", v.ID)},
				}
			}
		}
		out = append(out, f)
	}
	return out
}

// maxVoterLag is how long a voter may fetch without reaching the end of the leader's log.
const maxVoterLag = 10 * time.Second

// laggingVoters fetch, but lack committed records: nothing is committed with their help.
func (c *Cluster) laggingVoters() []Voter {
	dead := c.deadVoters()
	return slices.DeleteFunc(slices.Clone(c.Quorum.Voters), func(v Voter) bool {
		return v.End >= c.Quorum.HighWatermark || v.Seen.Sub(v.CaughtUp) < maxVoterLag || slices.Contains(dead, v)
	})
}

func laggingControllers(c *Cluster) []Finding {
	var out []Finding
	for _, v := range c.laggingVoters() {
		out = append(out, Finding{
			Severity: Risk, Title: fmt.Sprintf("controller %d is %s behind",
				v.ID, cli.Count(c.Quorum.HighWatermark-v.End, "record")), Nodes: []int32{v.ID},
			Why:   fmt.Sprintf("it has not caught up since %s, and cannot take over from a controller that fails", seen(v.CaughtUp)),
			Cures: []Cure{{What: "wait, if it has just started; otherwise check its disk, its network and its log"}},
		})
	}
	return out
}

func seen(t time.Time) string {
	if t.IsZero() {
		return "the present leader was elected"
	}
	return t.Format(time.DateTime)
}

func evenControllers(c *Cluster) []Finding {
	n := len(c.Quorum.Voters)
	if n == 0 || n%2 == 1 || len(c.voteless()) > 0 {
		return nil
	}
	return []Finding{{
		Severity: Advice, Title: fmt.Sprintf("there are %d controllers, an even number", n),
		Why:   fmt.Sprintf("%d survive as many failures as %d do: %d", n, n-1, (n-1)/2),
		Cures: []Cure{{What: "add one (weir metadata-quorum add-controller) or take one out (remove-controller)"}},
	}}
}

func singleController(c *Cluster) []Finding {
	if len(c.Quorum.Voters) != 1 || len(c.Brokers) < 3 {
		return nil
	}
	return []Finding{{
		Severity: Risk, Title: fmt.Sprintf("%d brokers depend on one controller, node %d", len(c.Brokers), c.Quorum.Voters[0].ID),
		Why:   "while it is down no partition gets a new leader, and its disk holds the only voter's metadata",
		Cures: []Cure{{What: "add two controllers (weir metadata-quorum add-controller; see docs/operate/routine.md)"}},
	}}
}
