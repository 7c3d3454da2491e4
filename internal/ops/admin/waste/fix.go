package waste

import (
	"cmp"
	"math"
	"net/netip"
	"slices"
	"strings"

	"weir/internal/node/measure/traffic"
	"weir/internal/node/quota"
	"weir/internal/ops/admin"
)

// Anonymous is the user of every client that has not logged in.
const Anonymous = "ANONYMOUS"

// The keys of the quotas that limit loops.
const (
	RequestKey    = "request_percentage"
	ConnectionKey = "connection_creation_rate"
)

const (
	// unknownID stands for ids that are not known exactly. It has no quota of its own.
	unknownID = "\x00"
	// allowedConnects is below minConnects, and enough for a few applications to start at once.
	allowedConnects = 10
)

// Fix is a quota that holds a client down. Its entity is those of User, ClientID and IP that are not empty.
type Fix struct {
	User, ClientID, IP string
	Key                string
	Value              float64
	// Others is who shares the quota and does not loop, sorted. It includes the same client at other addresses.
	Others []traffic.Source
	// OtherTopics is where the client of a Flood writes besides, sorted.
	OtherTopics []string
}

// limits is the quotas that can hold a loop down.
type limits struct {
	clients  quota.Limits       // of one key
	connects map[string]float64 // by address; the default has ""
}

func newLimits(quotas []admin.Quota, key string) *limits {
	l := &limits{connects: map[string]float64{}}
	for _, q := range quotas {
		match := func(kind string) (quota.Match, string) {
			name, isPart := q.Entity[kind]
			switch {
			case !isPart:
				return quota.Absent, ""
			case name == nil:
				return quota.Default, ""
			}
			return quota.Named, *name
		}
		if value, isSet := q.Limits[key]; isSet {
			var level quota.Level
			var names quota.Client
			level.User, names.User = match("user")
			level.ID, names.ID = match("client-id")
			// The reports have only this form of a long or odd name.
			names = quota.Client{User: traffic.SanitizeName(names.User), ID: traffic.SanitizeName(names.ID)}
			l.clients.Set(level, names, value)
		}
		if value, isSet := q.Limits[ConnectionKey]; isSet {
			_, address := match("ip")
			l.connects[address] = value
		}
	}
	return l
}

func (l *limits) findClientLimit(c traffic.Client) (float64, bool) {
	id := c.ID
	if c.ManyIDs {
		id = unknownID
	}
	found, isLimited := l.clients.Find(quota.Client{User: c.User, ID: id})
	return found.Limit, isLimited
}

func (l *limits) findAddressLimit(address string) (float64, bool) {
	limit, isLimited := l.connects[address]
	if !isLimited {
		limit, isLimited = l.connects[""]
	}
	return limit, isLimited
}

func (l *limits) holdsDown(s sample, kind Kind) bool {
	if kind != Reconnects {
		_, isLimited := l.findClientLimit(s.Client)
		return isLimited && s.Now.Throttled > 0
	}
	limit, isLimited := l.findAddressLimit(s.Address)
	const nearLimit = 0.8 // refused connections are not counted
	return isLimited && s.perSecond(s.Now.Connects) >= nearLimit*limit
}

// CanName reports whether a quota can be given a name as the reports show it. Commands refuse "*" and the word for
// the default.
func CanName(name string) bool {
	return traffic.IsExact(name) && name != "" && name != "*" && name != admin.DefaultEntity
}

// canNameUser also excludes the names that weir quota takes for a mistake.
func canNameUser(name string) bool {
	looksLikePrincipal := strings.HasPrefix(name, "User:") || strings.HasPrefix(name, "Group:")
	return CanName(name) && name == strings.TrimSpace(name) && !looksLikePrincipal
}

func (l *Loop) chooseFix(all []sample, quotas []admin.Quota) *Fix {
	var fix *Fix
	if l.Kind == Reconnects { // a delay ends with its connection, so request_percentage would not slow it
		fix = l.chooseAddress(all)
	} else {
		fix = chooseClient(l.Client, RequestKey)
	}
	if fix == nil {
		return nil
	}
	covers := fix.findCovered(quotas)
	if fix.Key == RequestKey && !covers(traffic.Source{Client: l.Client}) {
		return nil
	}
	useful := map[int32]float64{}
	for _, s := range all {
		if !covers(s.Source) {
			continue
		}
		useful[s.broker] += s.threads(s.Now.BusyNanos)
		if s.Client == l.Client && l.includes(s) {
			_, wasted := s.measure(l.Kind)
			useful[s.broker] -= wasted
		}
		if s.Client != l.Client || !slices.Contains(l.Addresses, s.Address) {
			fix.Others = append(fix.Others, s.Source)
		}
	}
	fix.sortOthers()
	if fix.Key == RequestKey {
		fix.Value = choosePercentage(l.peakBusy, useful)
	}
	if fix.Value == 0 {
		return nil
	}
	return fix
}

func (f *Fix) sortOthers() {
	slices.SortFunc(f.Others, func(a, b traffic.Source) int {
		return cmp.Or(a.Compare(b.Client), cmp.Compare(a.Address, b.Address))
	})
	f.Others = slices.Compact(f.Others)
}

// findCovered returns a function that reports whether the fix would apply to a source. A more specific quota wins.
func (f *Fix) findCovered(quotas []admin.Quota) func(traffic.Source) bool {
	if f.IP != "" {
		return func(s traffic.Source) bool { return s.Address == f.IP }
	}
	level := quota.Level{User: quota.Named}
	if f.ClientID != "" {
		level.ID = quota.Named
	}
	const marker = -1
	with := newLimits(quotas, f.Key)
	with.clients.Set(level, quota.Client{User: f.User, ID: f.ClientID}, marker)
	return func(s traffic.Source) bool {
		limit, _ := with.findClientLimit(s.Client)
		return s.Kind != traffic.Node && limit == marker
	}
}

// choosePercentage leaves room for the useful work on every broker, and for a small part of the loop, because a quota
// counts only some of the time in Busy. It returns 0 if that would not slow the loop.
func choosePercentage(wasted float64, useful map[int32]float64) float64 {
	const headroom, loopShare, maxLoop = 1.25, 0.05, 0.01
	var mostUseful float64
	for _, busy := range useful {
		mostUseful = max(mostUseful, busy)
	}
	if mostUseful > wasted {
		return 0
	}
	percent := 100 * (headroom*mostUseful + min(loopShare*wasted, maxLoop))
	if percent >= 1 {
		return math.Round(percent)
	}
	return max(math.Round(100*percent), 1) / 100
}

// chooseClient prefers the user and the id together, which override every other quota.
func chooseClient(c traffic.Client, key string) *Fix {
	switch {
	case !canNameUser(c.User):
		return nil
	case CanName(c.ID):
		return &Fix{User: c.User, ClientID: c.ID, Key: key}
	case c.User == Anonymous: // that is every client of a cluster without logins
		return nil
	}
	return &Fix{User: c.User, Key: key}
}

// chooseAddress limits the address that connects most, unless nodes or the operator's commands may need it.
func (l *Loop) chooseAddress(all []sample) *Fix {
	rates := map[string]float64{}
	for _, s := range all {
		if s.Client == l.Client && l.includes(s) {
			rates[s.Address] += s.perSecond(s.Now.Connects)
		}
	}
	var address string
	for _, a := range l.Addresses {
		if address == "" || rates[a] > rates[address] {
			address = a
		}
	}
	if !IsRemote(address) {
		return nil
	}
	if slices.ContainsFunc(all, func(s sample) bool { return s.Address == address && s.Kind != traffic.Application }) {
		return nil
	}
	return &Fix{IP: address, Key: ConnectionKey, Value: allowedConnects}
}

// IsRemote reports whether an address is known, and is not the one from which a node's own machine connects.
func IsRemote(address string) bool {
	ip, err := netip.ParseAddr(address)
	return err == nil && ip != netip.IPv6Loopback() && address != "127.0.0.1"
}
