package registry

import (
	"slices"
	"testing"
)

func TestGUIDEqualsConfluents(t *testing.T) {
	r := newRequest("s", `{"type":"record","name":"Order","fields":[{"name":"item","type":"string"}]}`)
	r.Metadata = []byte(`{"properties":{"owner":"shop"}}`)
	if v := newTopic(t).register(r); v.GUID != "fbe39182-0f73-dbde-9dce-20a054a82f62" {
		t.Errorf("got %s", v.GUID)
	}
}

func TestInheritedGUIDs(t *testing.T) {
	const rule = `{"name":"n","doc":"d","kind":"CONDITION","mode":"READ","type":"T","tags":["z","y"],
		"params":{"q":"2","p":"1"},"expr":"e","onSuccess":"s","onFailure":"f","disabled":true}`
	for _, c := range []struct{ fields, hashed string }{
		{`"metadata":null`, "a"},
		{`"metadata":{},"ruleSet":{}`, "a\x01\x01"},
		{`"metadata":{"sensitive":["k"],"properties":{"k":"v"},"tags":{"g":["Y","X"],"f":[]}}`, "a\x01fgXYkvk"},
		{`"metadata":{"sensitive":["\uff21","\ud83d\ude00"]}`, "a\x01\U0001f600\uff21"},
		{`"ruleSet":{"domainRules":[` + rule + `]}`, "a\x01ndCONDITIONREADTyzp1q2esf\x01"},
		{
			`"ruleSet":{"enableAt":"CLIENT","encodingRules":[{"name":"e"}],"migrationRules":[{"name":"m"}]}`,
			"a\x01mTRANSFORMWRITEREADeTRANSFORMWRITEREADCLIENT",
		},
		{`"references":[{"name":"n","subject":"r","version":2}],"metadata":{}`, "anr\x00\x00\x00\x02\x01"},
		{`"md5":"DMF1ucDxtqgxw5niaXcmYQ==","metadata":{"properties":{"k":"encrypted"}}`, "a"},
	} {
		l, subject := newTopic(t), ParseSubject(":.c:s")
		value := []byte(`{"id":1,"schema":"a",` + c.fields + `}`)
		l.write([]Record{{Key: key{keySchema, subject, 1}.encode(), Value: value}}, nil)
		check := func() {
			t.Helper()
			v, want := l.VersionWithID(subject, 1), hashGUID([]byte(c.hashed))
			for _, guid := range []string{want, v.digest()} {
				if found := slices.Collect(l.WithGUID(guid)); len(found) != 1 || v.GUID != want {
					t.Errorf("%s: the GUID is %s, want %s; %s finds %v", c.fields, v.GUID, want, guid, found)
				}
			}
		}
		check()
		l.commit(l.DeleteVersion(subject, 1, false)) // which writes the record again
		check()
	}
}
