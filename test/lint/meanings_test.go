package lint

import "testing"

func TestMeanings(t *testing.T) { report(t, checkMeanings) }

func TestMeaningsRule(t *testing.T) {
	const file = "internal/node/api/a.go"
	for body, problem := range map[string]string{
		`report("weir.new.report")`:                     "weir.new.report is no setting",
		`report("weir.limits")`:                         "weir.limits is no setting",
		`format("weir.state.%d", id)`:                   "weir.state.%d is no setting",
		`store("__new_subject")`:                        "__new_subject is no setting",
		`store(meaning.MirrorNamespace + "new")`:        "this makes a new key",
		`const p = meaning.LossPrefix; store(p + "x")`:  "this makes a new key",
		`strings.Contains(err.Error(), "is full")`:      "this searches a message",
		`strings.HasPrefix(*res.ErrorMessage, ownText)`: "this searches a message",

		`read("weir.metrics.listener", "__consumer_offsets")`:  "",
		`log("weir.limits is empty")`:                          "",
		`store(meaning.MirrorLinkPrefix + name)`:               "",
		`strings.Contains(*m.Reason, meaning.TextPollTimeout)`: "",
		`strings.HasPrefix(topic.Name, "a")`:                   "",
	} {
		var want []string
		if problem != "" {
			want = []string{file + ":4 " + problem}
		}
		src := "package x\nimport \"strings\"\nimport \"weir/" + meaningPackage + "\"\nfunc f() { " + body + " }\n"
		broken{body, one(file, src), want}.run(t, checkMeanings)
	}
}
