// Package delegationtokens is the command kafka-delegation-tokens: short-lived secrets with which others log in as their
// owner.
package delegationtokens

import (
	"bytes"
	"context"
	"encoding/base64"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

func flags() *cli.Jopt {
	return &cli.Jopt{
		About:   "Creates, renews, expires and describes delegation tokens. A client logs in with one by SCRAM: username=TOKENID, password=HMAC, tokenauth=true.",
		Changes: []string{"create", "renew", "expire"},
		Options: []cli.Option{
			{Name: "bootstrap-server", Arg: "host:port,…", Help: "brokers to connect to"},
			{Name: "command-config", Arg: "file", Help: "settings of the client: tokens are issued only to authenticated clients"},
			{Name: "create", Help: "make a token"},
			{Name: "renew", Help: "let a token live longer"},
			{Name: "expire", Help: "let a token end"},
			{Name: "describe", Help: "show tokens"},
			{Name: "hmac", Arg: "text", Optional: true, Help: "which token, for --renew and --expire"},
			{Name: "max-life-time-period", Arg: "ms", Optional: true, Help: "how long a new token can live at most; -1: as the brokers say"},
			{Name: "renew-time-period", Arg: "ms", Optional: true, Help: "how long from now it lives on; -1: as the brokers say"},
			{Name: "expiry-time-period", Arg: "ms", Optional: true, Help: "when it ends from now; -1: at once"},
			{Name: "owner-principal", Arg: "User:name", Optional: true, Many: true, Help: "whose token it is to be; with --describe: whose tokens to show"},
			{Name: "renewer-principal", Arg: "User:name", Optional: true, Many: true, Help: "another principal that may renew the new token"},
			cli.OutputOption,
		},
		Examples: []string{
			"--bootstrap-server 127.0.0.1:9092 --command-config alice.properties --create --max-life-time-period -1 --renewer-principal User:bob",
			"--bootstrap-server 127.0.0.1:9092 --command-config alice.properties --describe",
			"--bootstrap-server 127.0.0.1:9092 --command-config alice.properties --expire --expiry-time-period -1 --hmac HMAC",
		},
	}
}

// Command is kafka-delegation-tokens.
func Command() cli.Command {
	return cli.NewCommand("delegation-tokens", "Create, renew, expire and describe delegation tokens", flags, run)
}

func run(ctx context.Context, e *cli.Env, g *cli.Given) error {
	if err := check(g); err != nil {
		return err
	}
	do := map[string]func(context.Context, *cli.Env, *client.Client, *cli.Given) error{
		"create": create, "renew": renew, "expire": expire, "describe": describe,
	}[g.Given("create", "renew", "expire", "describe")[0]]
	c, err := client.ConnectWith(e, g)
	if err != nil {
		return err
	}
	defer c.Close()
	return do(ctx, e, c, g)
}

// check refuses flags that do not go together, and numbers that are none.
func check(g *cli.Given) error {
	if len(g.Given("create", "renew", "expire", "describe")) != 1 {
		return cli.Failf("Command must include exactly one action: --create, --renew, --expire or --describe")
	}
	needs := map[string][]string{"create": {"max-life-time-period"}, "renew": {"hmac", "renew-time-period"}, "expire": {"hmac", "expiry-time-period"}}
	for _, action := range []string{"create", "renew", "expire", "describe"} {
		if !g.Has(action) {
			continue
		}
		if err := g.Need(append([]string{"bootstrap-server", "command-config"}, needs[action]...)...); err != nil {
			return err
		}
	}
	for _, period := range []string{"max-life-time-period", "renew-time-period", "expiry-time-period"} {
		if _, err := g.Long(period, -1); err != nil {
			return err
		}
	}
	for _, who := range append(g.Values("owner-principal"), g.Values("renewer-principal")...) {
		if kind, name, ok := strings.Cut(who, ":"); !ok || kind == "" || name == "" {
			return cli.Failf("expected a string in format principalType:principalName but got %s", who)
		}
	}
	return nil
}

func create(ctx context.Context, e *cli.Env, c *client.Client, g *cli.Given) error {
	req := kmsg.NewPtrCreateDelegationTokenRequest()
	req.MaxLifetimeMillis, _ = g.Long("max-life-time-period", -1) // check has read it
	e.Noticef("Calling create token operation with renewers :%s , max-life-time-period :%d\n", list(g.Values("renewer-principal")), req.MaxLifetimeMillis)
	for _, who := range g.Values("renewer-principal") {
		one := kmsg.NewCreateDelegationTokenRequestRenewer()
		one.PrincipalType, one.PrincipalName, _ = strings.Cut(who, ":")
		req.Renewers = append(req.Renewers, one)
	}
	if g.Has("owner-principal") {
		kind, name, _ := strings.Cut(g.Value("owner-principal"), ":")
		req.OwnerPrincipalType, req.OwnerPrincipalName = kmsg.StringPtr(kind), kmsg.StringPtr(name)
	}
	resp, delivery, err := client.Exchange[*kmsg.CreateDelegationTokenResponse](ctx, c, "createDelegationToken", client.Routed, req)
	if err != nil {
		return err
	}
	if err := client.Refused(resp.ErrorCode, nil); err != nil {
		return err
	}
	if delivery.Repeated {
		e.Hint("a response was lost, so a second token may have been created; --describe lists them")
	}
	e.Noticef("Created delegation token with tokenId : %s\n\n", resp.TokenID)
	return show(e, g, []token{{
		id: resp.TokenID, hmac: resp.HMAC, owner: resp.PrincipalType + ":" + resp.PrincipalName,
		requester: resp.TokenRequesterPrincipalType + ":" + resp.TokenRequesterPrincipalName, renewers: g.Values("renewer-principal"),
		issued: resp.IssueTimestamp, expires: resp.ExpiryTimestamp, ends: resp.MaxTimestamp,
	}})
}

// period reads the HMAC and the time of --renew and --expire.
func period(g *cli.Given, flag string) (hmac []byte, ms int64, err error) {
	if hmac, err = base64.StdEncoding.DecodeString(padded(g.Value("hmac"))); err != nil {
		return nil, 0, &cli.Failure{Text: "--hmac " + g.Value("hmac") + ": it is no Base64 text", Hint: "--describe shows it", Code: 1}
	}
	ms, err = g.Long(flag, -1)
	return hmac, ms, err
}

// padded fills a text up to whole groups of four: what a shell or a person has dropped from its end.
func padded(text string) string { return text + strings.Repeat("=", (4-len(text)%4)%4) }

func renew(ctx context.Context, e *cli.Env, c *client.Client, g *cli.Given) error {
	hmac, ms, err := period(g, "renew-time-period")
	if err != nil {
		return err
	}
	e.Noticef("Calling renew token operation with hmac :%s , renew-time-period :%d\n", g.Value("hmac"), ms)
	req := kmsg.NewPtrRenewDelegationTokenRequest()
	req.HMAC, req.RenewTimeMillis = hmac, ms
	resp, err := client.Send[*kmsg.RenewDelegationTokenResponse](ctx, c, "renewDelegationToken", req)
	if err != nil {
		return err
	}
	return showExpiry(e, g, "renew", resp.ExpiryTimestamp)
}

func expire(ctx context.Context, e *cli.Env, c *client.Client, g *cli.Given) error {
	hmac, ms, err := period(g, "expiry-time-period")
	if err != nil {
		return err
	}
	e.Noticef("Calling expire token operation with hmac :%s , expire-time-period :%d\n", g.Value("hmac"), ms)
	req := kmsg.NewPtrExpireDelegationTokenRequest()
	req.HMAC, req.ExpiryPeriodMillis = hmac, ms
	before, err := client.Send[*kmsg.DescribeDelegationTokenResponse](ctx, c, "describeDelegationToken", kmsg.NewPtrDescribeDelegationTokenRequest())
	wasValid := err == nil && slices.ContainsFunc(before.TokenDetails, func(t kmsg.DescribeDelegationTokenResponseTokenDetail) bool {
		return bytes.Equal(t.HMAC, hmac) && t.ExpiryTimestamp > time.Now().UnixMilli()
	})
	resp, delivery, err := client.Exchange[*kmsg.ExpireDelegationTokenResponse](ctx, c, "expireDelegationToken", client.Routed, req)
	if err != nil {
		return err
	}
	if err := delivery.Refused(resp.ErrorCode, nil, wasValid); err != nil {
		return err
	}
	if resp.ErrorCode != 0 { // the exact time was in the lost response
		resp.ExpiryTimestamp = time.Now().UnixMilli()
	}
	return showExpiry(e, g, "expire", resp.ExpiryTimestamp)
}

func describe(ctx context.Context, e *cli.Env, c *client.Client, g *cli.Given) error {
	req := kmsg.NewPtrDescribeDelegationTokenRequest()
	if owners := g.Values("owner-principal"); owners == nil {
		e.Noticef("Calling describe token operation for current user.\n")
	} else {
		e.Noticef("Calling describe token operation for owners: %s\n", list(owners))
		for _, who := range owners {
			one := kmsg.NewDescribeDelegationTokenRequestOwner()
			one.PrincipalType, one.PrincipalName, _ = strings.Cut(who, ":")
			req.Owners = append(req.Owners, one)
		}
	}
	resp, err := client.Send[*kmsg.DescribeDelegationTokenResponse](ctx, c, "describeDelegationToken", req)
	if err != nil {
		return err
	}
	var tokens []token
	for _, t := range resp.TokenDetails {
		one := token{
			id: t.TokenID, hmac: t.HMAC, owner: t.PrincipalType + ":" + t.PrincipalName,
			requester: t.TokenRequesterPrincipalType + ":" + t.TokenRequesterPrincipalName,
			issued:    t.IssueTimestamp, expires: t.ExpiryTimestamp, ends: t.MaxTimestamp,
		}
		for _, r := range t.Renewers {
			one.renewers = append(one.renewers, r.PrincipalType+":"+r.PrincipalName)
		}
		tokens = append(tokens, one)
	}
	e.Noticef("Total number of tokens : %d\n", len(tokens))
	return show(e, g, tokens)
}

// showExpiry prints the result of --renew or --expire.
func showExpiry(e *cli.Env, g *cli.Given, action string, ms int64) error {
	if g.Output != "" {
		return e.Show(g.Output, cli.Table{Columns: []string{"expiryDate"}, Rows: [][]any{{date(ms)}}})
	}
	e.Printf("Completed %s operation. New expiry date : %s\n", action, date(ms))
	return nil
}

type token struct {
	id, owner, requester  string
	hmac                  []byte
	renewers              []string
	issued, expires, ends int64 // milliseconds
}

// show prints columns that are not wider than Apache Kafka's: long values push the next ones to the right.
func show(e *cli.Env, g *cli.Given, tokens []token) error {
	const line = "%-15s %-30s %-15s %-15s %-25s %-15s %-15s %-15s\n"
	t := cli.Table{Columns: []string{"tokenId", "hmac", "owner", "requester", "renewers", "issueDate", "expiryDate", "maxDate"}}
	for _, k := range tokens {
		t.Add(k.id, base64.StdEncoding.EncodeToString(k.hmac), k.owner, k.requester, append([]string{}, k.renewers...), date(k.issued), date(k.expires), date(k.ends))
	}
	if g.Output != "" {
		return e.Show(g.Output, t)
	}
	e.Printf(line, "TOKENID", "HMAC", "OWNER", "REQUESTER", "RENEWERS", "ISSUEDATE", "EXPIRYDATE", "MAXDATE")
	for _, r := range t.Rows {
		r[4] = list(r[4].([]string))
		e.Printf("\n"+line, r...)
	}
	return nil
}

func list(items []string) string { return "[" + strings.Join(items, ", ") + "]" }

func date(ms int64) string { return time.UnixMilli(ms).Format("2006-01-02T15:04") }
