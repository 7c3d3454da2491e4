package console

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"weir/test/harness/testnode"
)

// A user who is added in the console can log in and write, by an ACL that is added there too.
func TestNewUserCanProduce(t *testing.T) {
	const password = `p[a]ss, "wörd"=`
	options := securedWithAlice()
	options.Security.Protocol = "SASL_PLAINTEXT"
	f := start(t, options)
	f.createTopic("orders", 1)
	f.open("/security/users")
	f.signIn(testnode.AdminUser)
	f.click("Add user")
	for field, value := range map[string]string{"name": "shop", "password": password, "again": password} {
		f.fill(field, value)
	}
	f.screenshot("user-add")
	f.click("Preview")
	f.confirm("")
	f.waitText("The password of shop was set.")

	f.open("/security")
	f.click("Add ACL")
	f.fill("principal", "User:shop")
	f.fill("name", "orders")
	f.click("WRITE")
	f.screenshot("acl-add")
	f.click("Preview")
	f.waitText("Added")
	f.screenshot("acl-preview")
	f.pasteCommand()
	testnode.Until(t, testnode.Patience, "a record of the new user", func() error {
		c, err := kgo.NewClient(kgo.SeedBrokers(f.cluster.Nodes[0].Addr), kgo.SASL(scram.Auth{User: "shop", Pass: password}.AsSha512Mechanism()),
			kgo.RecordRetries(1))
		f.check(err)
		defer c.Close()
		return c.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr()
	})
	if log := f.console.log(t); strings.Contains(log, "p[a]ss") || !strings.Contains(log, "Add user shop") {
		t.Errorf("the log has the password, or lacks the change:\n%s", log)
	}

	f.open("/security/quotas")
	f.click("Add quota")
	f.fill("user", "shop")
	f.fill("value", "10MB")
	f.screenshot("quota-add")
	f.click("Preview")
	f.pasteCommand()
	f.reloadUntil("/security/quotas", "shop", "producer_byte_rate")

	f.open("/security/users?q=shop")
	f.click("Delete")
	f.waitText("These ACLs and quotas stay", "ALLOW User:shop WRITE on topic orders")
	f.click("Delete its ACLs and quotas too")
	f.waitText("These ACLs and quotas are deleted too")
	f.screenshot("user-delete")
	f.confirm("shop")
	f.waitText("User shop was deleted.")
	f.reloadUntil("/security/quotas", "No quotas")

	f.open("/brokers/broker?id=1")
	f.click("Configuration")
	f.waitText("(hidden)")
	f.screenshot("broker-config")
	if strings.Contains(f.text(), testnode.Password("alice")) {
		t.Error("a broker's configuration shows a password")
	}
}
