package limit

import "weir/internal/common/base/meaning"

// ReportKey is the broker key under which DescribeConfigs returns Set.Pressures as JSON, if a request names it.
const ReportKey meaning.Report[[]Pressure] = meaning.ReportLimits

const (
	recentMs = 10 * 60 * 1000
	// leastCapacity keeps a limit such as "two at a time" from counting as full whenever it is in use.
	leastCapacity = 10
)

// Pressure describes a limit that is nearly full, or was reached in the last ten minutes.
type Pressure struct {
	Name    string `json:"name"`
	Setting string `json:"setting,omitempty"`
	Effect  string `json:"effect"`
	Used    int64  `json:"used"`
	Max     int64  `json:"max"`
	Full    bool   `json:"full"` // at least 90 % is in use
	Reached int64  `json:"reached"`
	Client  string `json:"client,omitempty"` // the last one that met the limit
	Holders string `json:"holders,omitempty"`
}

// Pressures returns the limits that an operator should know about.
func (s *Set) Pressures() []Pressure {
	var out []Pressure
	for _, l := range s.Limits() {
		st := l.Status()
		full := st.Max >= leastCapacity && st.Used >= st.Max-st.Max/10
		if full || st.Reached > 0 && s.now().Sub(st.LastReached).Milliseconds() < recentMs {
			out = append(out, Pressure{
				Name: st.Name, Setting: st.Setting, Effect: st.Effect, Used: st.Used, Max: st.Max, Full: full, Reached: st.Reached,
				Client: printable(st.LastClient), Holders: l.DescribeHolders(),
			})
		}
	}
	return out
}
