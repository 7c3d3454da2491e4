package limit

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// borrower sums up the loans of a principal, or of one of its hosts.
type borrower struct {
	amount    int64
	addresses int
	host      Client // the one with the largest loans
	account   Client // the one with the largest loans on that host
	accounts  int
}

func (b *borrower) String() string {
	who := printable(b.account.String())
	switch {
	case b.addresses > 1:
		who = fmt.Sprintf("%s at %d addresses such as %s with client id %s",
			printable(b.host.Principal), b.addresses, printable(b.host.Address), printable(b.account.ID))
	case b.accounts > 1:
		who += " and others"
	}
	return fmt.Sprintf("%s (%d)", who, b.amount)
}

// describeBorrowers returns the largest borrowers as safe text. It says how much has no known holder, because after a
// restart or a failover the only borrowers may be bystanders.
func (p *Pool) describeBorrowers() string {
	all := p.listBorrowers()
	if len(all) == 0 {
		return ""
	}
	var parts []string
	unknown := p.Used()
	for i, b := range all {
		unknown -= b.amount
		if i < namedHolders {
			parts = append(parts, b.String())
		}
	}
	text := strings.Join(parts, ", ")
	if unknown > 0 {
		text += fmt.Sprintf(", apart from %d whose holders are not recorded", unknown)
	}
	return text
}

// listBorrowers returns the principals that have loans, largest first. If there is only one, it returns its hosts.
func (p *Pool) listBorrowers() []*borrower {
	p.mu.Lock()
	defer p.mu.Unlock()
	keyOf := Client.principal
	if len(p.principals) == 1 {
		keyOf = Client.host
	}
	borrowers := map[Client]*borrower{}
	for host, amount := range p.hosts {
		b := borrowers[keyOf(host)]
		if b == nil {
			b = &borrower{host: host}
			borrowers[keyOf(host)] = b
		}
		b.amount += amount
		b.addresses++
		if holdsMore(p.hosts, host, b.host) {
			b.host = host
		}
	}
	for account := range p.accounts {
		b := borrowers[keyOf(account)]
		if account.host() != b.host {
			continue
		}
		b.accounts++
		if b.accounts == 1 || holdsMore(p.accounts, account, b.account) {
			b.account = account
		}
	}
	return slices.SortedFunc(maps.Values(borrowers), func(a, b *borrower) int {
		return cmp.Or(cmp.Compare(b.amount, a.amount), compareClients(a.host, b.host))
	})
}

// holdsMore breaks ties by name, so that a report does not depend on the order of a map.
func holdsMore(amounts map[Client]int64, a, b Client) bool {
	return cmp.Or(cmp.Compare(amounts[b], amounts[a]), compareClients(a, b)) < 0
}

func compareClients(a, b Client) int {
	return cmp.Or(cmp.Compare(a.Principal, b.Principal), cmp.Compare(a.Address, b.Address), cmp.Compare(a.ID, b.ID))
}
