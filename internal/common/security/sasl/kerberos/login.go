package kerberos

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/jcmturner/gokrb5/v8/client"
	"github.com/jcmturner/gokrb5/v8/config"
	"github.com/jcmturner/gokrb5/v8/credentials"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/iana/nametype"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/krberror"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"

	"weir/internal/common/base/clock"
)

// credential is a ticket with its session key.
type credential struct {
	client    identity
	ticket    messages.Ticket
	key       types.EncryptionKey
	start     time.Time
	end       time.Time
	renewTill time.Time
}

func newCredential(owner identity, reply messages.KDCRepFields) credential {
	p := reply.DecryptedEncPart
	return credential{owner, reply.Ticket, p.Key, cmp.Or(p.StartTime, p.AuthTime), p.EndTime, p.RenewTill}
}

// refreshAt returns when four fifths of the ticket's life have passed.
func (c credential) refreshAt() time.Time { return c.end.Add(-c.end.Sub(c.start) / 5) }

// login gets tickets from the KDC. With both a ticket cache and a keytab, the cache comes first, as in Java.
type login struct {
	conf      *config.Config
	clock     clock.Clock
	logger    *slog.Logger
	cache     string      // "" without useTicketCache
	principal string      // "" accepts whoever owns the cache
	keytab    *keytabFile // nil without useKeyTab
	renew     bool

	mu      sync.Mutex
	renewed credential // the cache's ticket-granting ticket after renewals, which are not written to the file
	timer   clock.Timer
}

func newLogin(o Options) (l *login, err error) {
	l = &login{clock: o.Clock, principal: o.Module["principal"], renew: o.enabled("renewTGT")}
	l.logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	if o.enabled("useTicketCache") {
		l.cache = filePath(cmp.Or(o.Module["ticketCache"], os.Getenv("KRB5CCNAME"), "/tmp/krb5cc_"+strconv.Itoa(os.Getuid())))
	}
	useKeytab := l.cache == "" || o.enabled("useKeyTab")
	if err := o.checkKeytabOptions(); useKeytab && err != nil {
		return nil, fmt.Errorf("%w, or only useTicketCache=true", err)
	}
	if l.conf, err = loadConfig(o.Properties); err != nil {
		return nil, err
	}
	if useKeytab {
		l.keytab, err = newKeytabFile(o, l.conf)
	} else {
		_, err = l.readCache()
	}
	return l, err
}

func (l *login) serviceTicket(service, host string) (credential, error) {
	tgt, err := l.grantingTicket()
	if err != nil {
		return credential{}, err
	}
	realm := cmp.Or(l.conf.ResolveRealm(host), tgt.client.realm)
	if realm != tgt.client.realm {
		if tgt, err = l.request(tgt, tgt.client.realm, grantingService(realm), false); err != nil {
			return credential{}, err
		}
	}
	ticket, err := l.request(tgt, realm, types.PrincipalName{NameType: nametype.KRB_NT_SRV_HST, NameString: []string{service, host}}, false)
	if err != nil {
		return credential{}, err
	}
	return ticket, checkKey(ticket.key, l.conf.LibDefaults.PermittedEnctypeIDs)
}

func grantingService(realm string) types.PrincipalName {
	return types.PrincipalName{NameType: nametype.KRB_NT_SRV_INST, NameString: []string{"krbtgt", realm}}
}

// request asks the KDC of a realm for a ticket.
func (l *login) request(tgt credential, realm string, service types.PrincipalName, renewal bool) (credential, error) {
	ticket, err := requestTicket(l.conf, tgt, realm, service, renewal)
	failure, _ := errors.AsType[krberror.Krberror](err)
	if failure.RootCause != krberror.KDCError { // gokrb5 drops the code of the KDC's refusal
		return ticket, err
	}
	// Apache Directory Server computes a wrong checksum of a request that names a type which it does not know.
	conf := *l.conf
	older := slices.DeleteFunc(slices.Clone(conf.LibDefaults.DefaultTGSEnctypeIDs), isSHA2)
	if len(older) == 0 || len(older) == len(conf.LibDefaults.DefaultTGSEnctypeIDs) {
		return ticket, err
	}
	conf.LibDefaults.DefaultTGSEnctypeIDs = older
	return requestTicket(&conf, tgt, realm, service, renewal)
}

func isSHA2(id int32) bool {
	return id == etypeID.AES256_CTS_HMAC_SHA384_192 || id == etypeID.AES128_CTS_HMAC_SHA256_128
}

// requestTicket uses a gokrb5 client of its own, which leaves no goroutine running.
func requestTicket(conf *config.Config, tgt credential, realm string, service types.PrincipalName, renewal bool,
) (credential, error) {
	c := client.NewWithKeytab(tgt.client.name.PrincipalNameString(), tgt.client.realm, keytab.New(), conf)
	defer c.Destroy()
	_, reply, err := c.TGSREQGenerateAndExchange(service, realm, tgt.ticket, tgt.key, renewal)
	return newCredential(tgt.client, reply.KDCRepFields), err
}

func (l *login) grantingTicket() (credential, error) {
	if l.cache == "" {
		return l.useKeytab()
	}
	tgt, err := l.readCache()
	l.mu.Lock()
	if l.renewed.end.After(tgt.end) && l.renewed.client.equal(tgt.client) && l.clock.Now().Before(l.renewed.end) {
		tgt, err = l.renewed, nil
	}
	if err == nil && l.renew && l.timer == nil {
		l.scheduleRenewal(tgt, tgt.refreshAt().Sub(l.clock.Now()))
	}
	l.mu.Unlock()
	if err != nil && l.keytab != nil {
		return l.useKeytab()
	}
	return tgt, err
}

func (l *login) useKeytab() (credential, error) {
	keys, err := l.keytab.read()
	if err != nil {
		return credential{}, err
	}
	// Offer only the types of the newest keys: gokrb5 picks a key by its timestamp, and fails if the KDC picks a missing type.
	newest, conf := keytab.New(), *l.conf
	conf.LibDefaults.DefaultTktEnctypeIDs = nil
	var version uint32
	for _, e := range keys.Entries {
		version = max(version, e.KVNO)
	}
	for _, e := range keys.Entries {
		if e.KVNO == version {
			newest.Entries = append(newest.Entries, e)
			conf.LibDefaults.DefaultTktEnctypeIDs = append(conf.LibDefaults.DefaultTktEnctypeIDs, e.Key.KeyType)
		}
	}
	owner := l.keytab.owner
	request, err := messages.NewASReqForTGT(owner.realm, &conf, owner.name)
	if err != nil {
		return credential{}, err
	}
	request.PAData = nil // RFC 4120 forbids an empty list, and Apache Directory Server cannot decode one
	c := client.NewWithKeytab(owner.name.PrincipalNameString(), owner.realm, newest, &conf, client.DisablePAFXFAST(true))
	reply, err := c.ASExchange(owner.realm, request, 0)
	if err != nil {
		return credential{}, fmt.Errorf("login as %s: %w", owner, err)
	}
	return newCredential(owner, reply.KDCRepFields), nil
}

// readCache returns the ticket-granting ticket of the cache file, and with an error also one that has expired.
func (l *login) readCache() (tgt credential, err error) {
	data, err := os.ReadFile(l.cache)
	if err != nil {
		return tgt, fmt.Errorf("cannot read the ticket cache, which must be a file; run kinit: %w", err)
	}
	err = guard(func() error {
		var cache credentials.CCache
		if err := cache.Unmarshal(data); err != nil {
			return err
		}
		owner := identity{cache.GetClientPrincipalName(), cache.GetClientRealm()}
		isGranting := func(c *credentials.Credential) bool {
			return c.Server.PrincipalName.Equal(grantingService(owner.realm))
		}
		i := slices.IndexFunc(cache.Credentials, isGranting)
		if i < 0 {
			return errors.New("no ticket-granting ticket")
		}
		c := cache.Credentials[i]
		tgt = credential{client: owner, key: c.Key, start: c.StartTime, end: c.EndTime, renewTill: c.RenewTill}
		return tgt.ticket.Unmarshal(c.Ticket)
	})
	if err != nil {
		return credential{}, fmt.Errorf("ticket cache %s: %w; run kinit", l.cache, err)
	}
	if l.principal != "" {
		if want, err := parseIdentity(l.principal, l.conf.LibDefaults.DefaultRealm); err != nil || !want.equal(tgt.client) {
			return credential{}, fmt.Errorf("ticket cache %s belongs to %s, not to %s", l.cache, tgt.client, l.principal)
		}
	}
	if !l.clock.Now().Before(tgt.end) {
		return tgt, fmt.Errorf("ticket cache %s expired at %s; run kinit", l.cache, tgt.end.Format(time.RFC3339))
	}
	return tgt, nil
}

// scheduleRenewal renews tgt after wait, and again until the KDC's limit. The caller holds mu.
func (l *login) scheduleRenewal(tgt credential, wait time.Duration) {
	if l.timer = nil; !tgt.renewTill.After(tgt.end) || !l.clock.Now().Before(tgt.end) {
		return
	}
	var timer clock.Timer
	timer = l.clock.AfterFunc(max(wait, time.Second), func() {
		var next credential
		err := guard(func() (err error) {
			next, err = l.request(tgt, tgt.client.realm, grantingService(tgt.client.realm), true)
			return err
		})
		l.mu.Lock()
		defer l.mu.Unlock()
		switch {
		case l.timer != timer:
		case err != nil:
			l.logger.Warn("cannot renew the Kerberos ticket-granting ticket; retrying", "expires", tgt.end, "err", err)
			l.scheduleRenewal(tgt, retryInterval)
		default:
			l.renewed = next
			l.scheduleRenewal(next, next.refreshAt().Sub(l.clock.Now()))
		}
	})
	l.timer = timer
}

func (l *login) stopRenewal() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.timer != nil {
		l.timer.Stop()
		l.timer = nil
	}
}
