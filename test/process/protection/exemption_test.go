package protection

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/sr"

	"weir/test/harness/testnode"
)

func TestOneTopicIsExemptFromAPrefix(t *testing.T) {
	t.Parallel()
	n := startNode(t, nil)
	expect(t, n, "topic create billing.ledger billing.typo", 0, "")
	expect(t, n, "topic protect --prefix billing.", 0, "")
	const exempt, remove = "topic unprotect billing.typo", "topic delete billing.typo --yes"
	expect(t, n, "topic protect billing.typo", 0, "")
	expect(t, n, exempt, 1, "add --yes")
	expect(t, n, exempt+" --yes --dry-run", 0, "This exempts it")
	expect(t, n, remove, 1, exempt)
	expect(t, n, "topic unprotect --prefix billing. --dry-run", 0, "Dry run")
	for _, again := range []string{"--prefix billing.", "billing.typo"} {
		expect(t, n, exempt+" --yes", 0, "is exempt")
		expect(t, n, "topic protections -o json", 0, `"type": "exempt"`)
		expect(t, n, "topic protect "+again, 0, "Ended the exemption")
		expect(t, n, remove, 1, exempt)
	}
	expect(t, n, exempt+" --yes", 0, "is exempt")
	expect(t, n, "topic delete billing.ledger --yes", 1, lift)
	expect(t, n, remove, 0, "Deleted")
	expect(t, n, "topic create billing.typo", 0, "")
	expect(t, n, remove, 1, exempt)
}

func TestSchemasStayUntilTheProtectionIsLifted(t *testing.T) {
	t.Parallel()
	n := testnode.New(t, testnode.Options{})
	n.EnableRegistry(t)
	n.Start(t)
	createOrders(t, n, "")
	subjects := []string{"orders-value", ":.other:orders-key"}
	for _, subject := range subjects {
		_, err := n.Registry(t).CreateSchema(t.Context(), subject, sr.Schema{Schema: `"string"`})
		must(t, err)
		remove := "schema delete --yes " + subject
		expect(t, n, remove+" --permanent", 1, lift)
		expect(t, n, remove, 0, "Deleted 1 version") // the refusal has left it alone
		expect(t, n, remove+" --permanent", 1, lift)
		expect(t, n, remove+" --permanent --version 1", 1, lift)
	}
	expect(t, n, "topic unprotect orders", 0, "")
	for _, subject := range subjects {
		expect(t, n, "schema delete --yes --permanent "+subject, 0, "Deleted")
	}
}

func TestSchemasThatNoProtectedRecordUsesCanBeDeleted(t *testing.T) {
	t.Parallel()
	n := testnode.New(t, testnode.Options{})
	n.EnableRegistry(t)
	n.Start(t)
	createOrders(t, n, "")
	expect(t, n, "topic create empty late -p 3", 0, "")
	expect(t, n, "produce late a -p 2", 0, "")
	expect(t, n, "topic protect empty late", 0, "")
	for subject, code := range map[string]int{
		"empty-value": 0, "orders-test-shop.Order": 0, "orders-shop.Order": 1, "late-value": 1,
	} {
		_, err := n.Registry(t).CreateSchema(t.Context(), subject, sr.Schema{Schema: `"string"`})
		must(t, err)
		expect(t, n, "schema delete --yes --permanent "+subject, code, "")
	}
}

func TestDeletingEverythingKeepsCommittedOffsets(t *testing.T) {
	t.Parallel()
	n := startNode(t, nil)
	const offsets = "__consumer_offsets"
	expect(t, n, "topic create a b", 0, "")
	admin := n.Admin(t)
	must(t, admin.CommitAllOffsets(t.Context(), "g", kadm.Offsets{"a": {0: {Topic: "a", At: 7}}}))
	expect(t, n, "topics --delete --topic [^a].*", 1, lift+" "+offsets)
	expect(t, n, "topic describe b", 1, "")
	committed, err := admin.FetchOffsets(t.Context(), "g")
	if must(t, err); committed["a"][0].At != 7 {
		t.Errorf("the group has %v", committed)
	}

	expect(t, n, "topic describe "+offsets, 0, lift+" "+offsets)
	expect(t, n, "topic unprotect "+offsets, 1, "all groups have lost their committed offsets")
	expect(t, n, "topic unprotect --yes "+offsets, 0, "is exempt")
	expect(t, n, "topic protections -o json", 0, offsets)
	expect(t, n, "topic protect "+offsets, 0, "Ended the exemption")
	expect(t, n, "topics --delete --topic "+offsets, 1, lift)
	expect(t, n, "topic unprotect --yes "+offsets, 0, "is exempt")
	expect(t, n, "topics --delete --topic "+offsets, 0, "")
}
