package rest_test

import (
	"strings"
	"testing"

	"weir/internal/addon/registry"
	"weir/internal/addon/registry/registrytest"
)

// playWith is play on an empty registry, with pairs of an abbreviation and its text.
func playWith(t *testing.T, script string, abbreviations ...string) {
	t.Helper()
	play(t, new(registrytest.Store), registry.AllowAll, strings.NewReplacer(abbreviations...).Replace(script))
}

func TestAvroIsFoundInlined(t *testing.T) {
	playWith(t, `
		PUT /config {"compatibility":"NONE"} => {"compatibility":"NONE"}
		POST /subjects/f/versions {"schema":"SMALL"} => {"id":1}
		POST /subjects/f/versions {"schema":"LARGE"} => {"id":2}
		POST /subjects/s/versions {USE1,"schema":"['F']"} => {"id":3}
		POST /subjects/s {"schema":"[LARGE]"} => !40403
		POST /subjects/s/versions {USE2,"schema":"['F']"} => {"id":4}
		POST /subjects/s {"schema":"[SMALL]"} => {FIRST,USE1,"schema":"['F']"}
		POST /subjects/s?normalize=true {"schema":"[REORDERED]"} => {FIRST,USE1,"schema":"['F']"}
		POST /subjects/s/versions {"schema":"[REORDERED]"} => {"id":3}
		POST /subjects/s/versions {USE1,"schema":"[SMALL]"} => {"id":3}
		POST /subjects/s/versions {"schema":"[LARGE]"} => {"id":4}
		POST /subjects/s {"schema":"['F']"} => !42201
		POST /subjects/s?format=resolved {"schema":"[SMALL]"} => {FIRST,USE1,"schema":"[SMALL]"}
		GET /subjects/s/versions/1?format=resolved => {FIRST,USE1,"schema":"[SMALL]"}
		GET /schemas/ids/4?format=RESOLVED => {USE2,"schema":"[LARGE]"}
		GET /schemas/ids/4/schema?format=resolved => [{"type":"fixed","name":"F","size":2}]
		GET /subjects/s/versions/2/schema?format=resolved => [{"type":"fixed","name":"F","size":2}]`,
		"SMALL", `{'type':'fixed','name':'F','size':1,'z':1,'a':1}`,
		"REORDERED", `{'type':'fixed','name':'F','size':1,'a':1,'z':1}`,
		"LARGE", `{'type':'fixed','name':'F','size':2}`,
		"USE1", `"references":[{"name":"F","subject":"f","version":1}]`,
		"USE2", `"references":[{"name":"F","subject":"f","version":2}]`,
		"FIRST", `"subject":"s","version":1,"id":3`)
}

func TestJSONIsFoundWithoutReferences(t *testing.T) {
	playWith(t, `
		POST /subjects/a/versions {TYPE,"schema":"{}"} => {"id":1}
		POST /subjects/s/versions {TYPE,USE,"schema":"{'title':'t','$ref':'a'}"} => {"id":2}
		POST /subjects/s/versions {TYPE,"schema":"{ 'title':'t', '$ref':'a' }"} => {"id":2}
		POST /subjects/s/versions?normalize=true {TYPE,"schema":"{'$ref':'a','title':'t'}"} => {"id":2}
		POST /subjects/s/versions {TYPE,"schema":"{'$ref':'a'}"} => !42201`,
		"TYPE", `"schemaType":"JSON"`, "USE", `"references":[{"name":"a","subject":"a","version":1}]`)
}

func TestInvalidDefaultIsRefusedUnlessStored(t *testing.T) {
	playWith(t, `
		POST /subjects/s/versions {"schema":"START null}]}"} => !42201
		PUT /mode/s {"mode":"IMPORT"} => {"mode":"IMPORT"}
		POST /subjects/s/versions {"schema":"STARTnull}]}","id":1} => {"id":1}
		PUT /mode/s {"mode":"READWRITE"} => {"mode":"READWRITE"}
		POST /subjects/s/versions {"schema":"START null}]}"} => {"id":1}
		POST /subjects/other/versions {"schema":"START null}]}"} => {"id":1}
		POST /compatibility/subjects/s/versions {"schema":"START null}]}"} => {"is_compatible":true}
		POST /compatibility/subjects/s/versions {"schema":"START true}]}"} => !42201
		POST /subjects/s/versions {"schema":"START true}]}"} => !42201
		POST /subjects/s/versions {"schema":"START 0}]}"} => {"id":2}
		POST /subjects/other/versions {"schema":"START null},ADDED null}]}"} => !42201
		POST /subjects/other/versions {"schema":"START null},ADDED 0}]}"} => {"id":3}`,
		"ADDED", `{'name':'b','type':'int','default':`,
		"START", `{'type':'record','name':'R','fields':[{'name':'a','type':'int','default':`)
}

func TestLenientPolicyIsInherited(t *testing.T) {
	playWith(t, `
		PUT /config {"compatibilityPolicy":"SOME"} => !42203
		PUT /config {"compatibilityPolicy":"lenient"} => {"compatibilityPolicy":"lenient"}
		PUT /config {"compatibility":"FULL"} => {"compatibility":"FULL"}
		PUT /config/strict {"compatibilityPolicy":"STRICT"} => {"compatibilityPolicy":"STRICT"}
		POST /subjects/s/versions OPEN => {"id":1}
		POST /subjects/s/versions GROWN => {"id":2}
		POST /subjects/strict/versions OPEN => {"id":1}
		POST /subjects/strict/versions GROWN => !409`,
		"OPEN", `{"schemaType":"JSON","schema":"{}"}`,
		"GROWN", `{"schemaType":"JSON","schema":"{'properties':{'a':{'type':'string'}}}"}`)
}
