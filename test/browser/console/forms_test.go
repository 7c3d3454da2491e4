package console

import (
	"testing"

	"weir/test/harness/testnode"
)

func TestFormsKeepTheirInput(t *testing.T) {
	f := start(t, testnode.ClusterOptions{Members: testnode.Nodes(1, testnode.Member{})})
	_, err := f.admin.CreateTopic(t.Context(), 1, 1, nil, "orders")
	f.check(err)
	wantFields := func(want map[string]string) {
		t.Helper()
		f.until("the form's input", `want => Object.entries(want).every(
			([name, value]) => document.querySelector("main form [name=" + name + "]")?.value === value)`, want)
	}
	goBack := func() { eval[bool](f.browser, "!setTimeout(() => history.back())") }
	preview := func() {
		f.click("Preview")
		f.waitText("Review the change")
	}

	f.open("/records/produce?topic=orders")
	f.fill("key", "k")
	f.fill("value", "first")
	preview()
	goBack()
	wantFields(map[string]string{"key": "k", "value": "first"})
	f.fill("value", "second")
	preview()
	f.click("Edit")
	wantFields(map[string]string{"key": "k", "value": "second"})

	// The page of a refusal is the response to a post, which the browser would offer to send again.
	f.open("/topics/create")
	f.fill("name", "tea")
	f.fill("partitions", "1,5")
	f.click("Preview")
	f.waitText("Check your input")
	f.fill("partitions", "1,000")
	preview()
	goBack()
	wantFields(map[string]string{"name": "tea", "partitions": "1,000"})
}
