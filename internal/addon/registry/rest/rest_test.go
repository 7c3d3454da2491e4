package rest_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"weir/internal/addon/registry"
	"weir/internal/addon/registry/registrytest"
	"weir/internal/addon/registry/rest"
)

// play sends lines of the form METHOD PATH [BODY] => RESPONSE. A refusal is written as !CODE, and ' stands for \".
// It acts as an old Java client, whose responses have no GUIDs.
func play(t testing.TB, store rest.Store, access registry.Access, script string) {
	t.Helper()
	handler := rest.New(store)
	for line := range strings.SplitSeq(strings.ReplaceAll(strings.TrimSpace(script), "'", `\"`), "\n") {
		request, want, _ := strings.Cut(strings.TrimSpace(line), " => ")
		parts := append(strings.SplitN(request, " ", 3), "")
		w, r := httptest.NewRecorder(), httptest.NewRequest(parts[0], parts[1], strings.NewReader(parts[2]))
		r.Header.Set("User-Agent", "Java/1.8")
		handler.Serve(w, r, access)
		got := w.Body.String()
		var refusal registry.Error
		if json.Unmarshal(w.Body.Bytes(), &refusal) == nil && refusal.Code.Status() == w.Code {
			got = fmt.Sprint("!", refusal.Code)
		}
		if got != want {
			t.Errorf("%.200s\n got %d %s\nwant %s", request, w.Code, w.Body, want)
		}
	}
}

func TestResponses(t *testing.T) {
	for name, script := range map[string]string{
		"deletion": `
			POST /subjects/s/versions/ {"schema":"{'type':'int'}","schemaType":"AVRO","references":[],"id":-1,"new":1} => {"id":1}
			POST /subjects/s/versions {"schema":"'long'","metadata":null} => {"id":2}
			POST /subjects/s/versions {"schema":"'int'"} => {"id":1}
			GET /subjects/s/versions?offset=1&limit=-1 => [2]
			GET /subjects/s/versions?limit=1 => [1]
			DELETE /subjects/s/versions/2?permanent=true => !40407
			DELETE /subjects/s/versions/latest => 2
			DELETE /subjects/s/versions/2 => !40406
			GET /subjects/s/versions/2 => !40402
			GET /subjects/s/versions/-1 => {"subject":"s","version":1,"id":1,"schema":"'int'"}
			GET /subjects/s/versions?deleted_only=True => [2]
			POST /subjects/s {"schema":"'long'"} => !40403
			POST /subjects/s?deleted=true {"schema":"'long'"} => {"subject":"s","version":2,"id":2,"schema":"'long'"}
			GET /schemas/ids/2?subject=other&format= => {"schema":"'long'"}
			GET /schemas/ids/2/versions => []
			DELETE /subjects/s?permanent=true => !40405
			DELETE /subjects/s => [1]
			DELETE /subjects/s => !40404
			GET /subjects => []
			GET /subjects?deleted=true => ["s"]
			DELETE /subjects/s?permanent=true => [1,2]
			GET /subjects/s/versions => !40401
			POST /subjects/s/versions {"schema":"'int'"} => {"id":3}`,
		"bad input": `
			GET /associations/resources/-/t => !404
			PUT /subjects => !405
			GET /subjects?offset=-1 => !400
			GET /subjects/s/versions/0 => !42202
			POST /subjects/s/versions { => !400
			POST /subjects/s/versions {} => !42201
			POST /subjects/s/versions {"schema":"'nothing'"} => !42201
			POST /subjects/s/versions {"schema":"'int'","schemaType":"XML"} => !42201
			POST /subjects/s/versions {"schema":"'int'","metadata":{"properties":1}} => !42201
			POST /subjects/s/versions {"schema":"'int'","references":[{"name":"n","subject":"s","version":1}]} => !42201
			POST /subjects/%ff/versions {"schema":"'int'"} => !42208
			POST /subjects/:.c:/versions {"schema":"'int'"} => !42208
			PUT /config {"compatibility":"SOME"} => !42203
			PUT /config {} => !42203
			PUT /mode {"mode":"SOME"} => !42204
			POST /subjects/s/versions ` + strings.Repeat("x", rest.MaxBodyBytes+1) + ` => !413`,
		"modes": `
			POST /subjects/s/versions {"schema":"'int'","id":9} => !42205
			POST /subjects/s/versions {"schema":"'int'"} => {"id":1}
			GET /mode/s => !40409
			PUT /mode {"mode":"READONLY"} => {"mode":"READONLY"}
			POST /subjects/s/versions {"schema":"'int'"} => {"id":1}
			POST /subjects/s/versions {"schema":"'long'"} => !42205
			DELETE /subjects/s => !42205
			PUT /mode/s {"mode":"IMPORT"} => !42205
			PUT /mode/s?force=true {"mode":"IMPORT"} => {"mode":"IMPORT"}
			POST /subjects/s/versions {"schema":"'string'"} => !42205
			POST /subjects/s/versions {"schema":"'string'","id":1} => !42205
			POST /subjects/s/versions {"schema":"'string'","id":2,"version":1} => !42205
			POST /subjects/s/versions {"schema":"'string'","id":2147483647} => {"id":2147483647}
			PUT /mode {"mode":"READONLY_OVERRIDE"} => {"mode":"READONLY_OVERRIDE"}
			DELETE /subjects/s => !42205
			DELETE /mode => {"mode":"READONLY_OVERRIDE"}
			POST /subjects/t/versions {"schema":"'long'"} => !42205`,
		"config and metadata": `
			GET /config/s => !40408
			GET /config/s?defaultToGlobal=true => {"compatibilityLevel":"BACKWARD"}
			PUT /config/s {"compatibility":"full"} => {"compatibility":"FULL"}
			PUT /config/s {"compatibilityGroup":"major"} => {"compatibilityGroup":"major"}
			GET /config/s => {"compatibilityLevel":"FULL","compatibilityGroup":"major"}
			PUT /config {"defaultRuleSet":{"domainRules":[{"name":"r"}]}} => {"defaultRuleSet":{"domainRules":[{"name":"r"}]}}
			POST /subjects/s/versions {"schema":"'int'","metadata":{"properties":{"major":"1"}}} => {"id":1}
			POST /compatibility/subjects/s/versions {"schema":"'long'"} => {"is_compatible":false}
			POST /compatibility/subjects/new/versions/latest?verbose=true {"schema":"'long'"} => {"is_compatible":true,"messages":[]}
			POST /subjects/s/versions {"schema":"'long'","metadata":{"properties":{"major":"2"}}} => {"id":2}
			POST /subjects/s/versions {"schema":"'int'"} => {"id":1}
			POST /subjects/s/versions {"metadata":{"properties":{"major":"3"}}} => {"id":3}
			GET /subjects/s/metadata?key=major&value=2 => {"subject":"s","version":2,"id":2,"metadata":{"properties":{"major":"2"}},"ruleSet":{"domainRules":[{"name":"r"}]},"schema":"'long'"}
			PUT /config/t {"alias":"s"} => {"alias":"s"}
			GET /subjects/t/versions/3/schema => "long"`,
		"normalization": `
			POST /subjects/s/versions {"schemaType":"JSON","schema":"{'type':'string','title':'t'}"} => {"id":1}
			POST /subjects/s {"schemaType":"JSON","schema":"{'title':'t','type':'string'}"} => !40403
			POST /subjects/s/versions?normalize=True {"schemaType":"JSON","schema":"{'title':'t','type':'string'}"} => {"id":1}`,
		"contexts": `
			POST /subjects/:.c:s/versions {"schema":"'int'"} => {"id":1}
			GET /schemas/ids/1 => !40403
			GET /schemas/ids/1?subject=s => {"schema":"'int'"}
			POST /subjects/:.:s/versions {"schema":"'string'"} => {"id":1}
			GET /schemas/ids/1?subject=s => {"schema":"'string'"}
			GET /schemas/ids/1?subject=:.c:&fetchMaxId=true => {"schema":"'int'","maxId":1}
			GET /subjects => [":.c:s","s"]
			GET /subjects?subjectPrefix=:.: => ["s"]
			GET /contexts/c/subjects => [":.c:s"]`,
	} {
		t.Run(name, func(t *testing.T) { play(t, new(registrytest.Store), registry.AllowAll, script) })
	}
}

// follower is a node that knows an older state than its leader, which may be down.
type follower struct {
	*registrytest.Store
	known *registry.State
	down  error
}

func (f follower) State(context.Context) (*registry.State, error) { return f.known, nil }

func (f follower) CatchUp(ctx context.Context) (*registry.State, error) {
	if f.down != nil {
		return nil, f.down
	}
	return f.Store.State(ctx)
}

func (f follower) Forward(w http.ResponseWriter, _ *http.Request, _ []byte) (bool, error) {
	if f.down == nil {
		io.WriteString(w, "forwarded")
	}
	return f.down == nil, f.down
}

func TestFollower(t *testing.T) {
	leader := new(registrytest.Store)
	play(t, leader, registry.AllowAll, `POST /subjects/s/versions {"schema":"'int'"} => {"id":1}`)
	node := follower{Store: leader, known: must(leader.State(t.Context()))}
	play(t, leader, registry.AllowAll, `POST /subjects/s/versions {"schema":"'long'"} => {"id":2}`)
	play(t, node, registry.AllowAll, `
		GET /schemas/ids/2/schema => "long"
		GET /subjects/s/versions => [1,2]
		DELETE /subjects/s => forwarded`)
	node.down = registry.Errorf(registry.NoLeader, "no leader")
	play(t, node, registry.AllowAll, `
		GET /schemas/ids/1/schema => "int"
		GET /subjects/s/versions => [1]
		POST /subjects/s/versions {"schema":"'int'"} => {"id":1}
		GET /schemas/ids/2 => !50004
		POST /subjects/s/versions {"schema":"'long'"} => !50004
		DELETE /config => !50004`)
}

func TestAuthorizesBeforeForwarding(t *testing.T) {
	leader := new(registrytest.Store)
	play(t, leader, registry.AllowAll, `
		POST /subjects/my/versions {"schema":"{'type':'fixed','name':'A','size':1}"} => {"id":1}
		POST /subjects/hidden-copy/versions {"schema":"{'type':'fixed','name':'A','size':1}"} => {"id":1}
		POST /subjects/hidden/versions {"schema":"['A']","references":[{"name":"A","subject":"my","version":1}]} => {"id":2}
		POST /subjects/my-user/versions {"schema":"['A']","references":[{"name":"A","subject":"hidden-copy","version":1}]} => {"id":3}
		POST /subjects/:.c:hidden/versions {"schema":"'int'"} => {"id":1}
		PUT /config/my-alias {"alias":"hidden"} => {"alias":"hidden"}
		PUT /mode/my-import {"mode":"IMPORT"} => {"mode":"IMPORT"}`)
	node := follower{Store: leader, known: must(leader.State(t.Context()))}
	guid := must(node.known.Version(registry.Subject{Name: "hidden"}, 1, false)).GUID
	play(t, node, func(_ registry.Operation, s registry.Subject) bool { return strings.HasPrefix(s.Name, "my") }, `
		GET /subjects?offset=1 => ["my-user"]
		GET /schemas?subjectPrefix=hidden => []
		GET /contexts => ["."]
		GET /schemas/ids/1/subjects => ["my"]
		GET /schemas/ids/1/versions => [{"subject":"my","version":1}]
		GET /subjects/my/versions/1/referencedby => []
		GET /schemas/ids/2 => !40301
		GET /schemas/ids/2/schema => !40301
		GET /schemas/guids/`+guid+` => !40301
		GET /schemas/guids/`+guid+`/ids => !40301
		GET /subjects/my-alias/versions/1 => !40301
		DELETE /subjects/my-alias => !40301
		POST /subjects/my-new/versions {"schema":"'int'","references":[{"name":"B","subject":"hidden","version":1}]} => !40301
		POST /subjects/my-import/versions {"schema":"'int'","id":9} => !40301
		PUT /mode/my-new {"mode":"IMPORT"} => !40301
		POST /subjects/my-new/versions {"schema":"'int'"} => forwarded`)

	for denied, requests := range map[registry.Operation][]string{
		registry.Describe: {"GET /subjects/my/versions"},
		registry.Read: {"POST /subjects/my", "GET /subjects/my/metadata", "GET /subjects/my/versions/1", "GET /subjects/my/versions/1/schema",
			"GET /subjects/my/versions/1/referencedby", "POST /compatibility/subjects/my/versions", "POST /compatibility/subjects/my/versions/1"},
		registry.Write:          {"POST /subjects/my/versions"},
		registry.Delete:         {"DELETE /subjects/my", "DELETE /subjects/my/versions/1"},
		registry.DescribeConfig: {"GET /config", "GET /config/my", "GET /mode", "GET /mode/my"},
		registry.AlterConfig: {"PUT /config", "PUT /config/my", "DELETE /config", "DELETE /config/my",
			"PUT /mode", "PUT /mode/my", "DELETE /mode", "DELETE /mode/my", "DELETE /contexts/c"},
	} {
		for _, request := range requests {
			play(t, node, func(op registry.Operation, _ registry.Subject) bool { return op != denied }, request+" => !40301")
		}
	}
}

// overtaken is a store in which another write comes between the first decision and the append.
type overtaken struct {
	*registrytest.Store
	other func()
}

func (o overtaken) Write(ctx context.Context, decide func(*registry.State) ([]registry.Record, error)) error {
	o.other()
	return o.Store.Write(ctx, decide)
}

func TestDecidesAgainAfterAnotherWrite(t *testing.T) {
	store := new(registrytest.Store)
	other := func() { play(t, store, registry.AllowAll, `POST /subjects/a/versions {"schema":"'int'"} => {"id":1}`) }
	play(t, overtaken{store, other}, registry.AllowAll, `POST /subjects/b/versions {"schema":"'long'"} => {"id":2}`)
}

// BenchmarkLookupByID compares a registry of 100,000 schemas with a server that writes a constant.
func BenchmarkLookupByID(b *testing.B) {
	text := strings.Repeat(`{"name":"field","type":"string"},`, 15)
	store := new(registrytest.Store)
	must(0, store.Write(b.Context(), func(*registry.State) (records []registry.Record, _ error) {
		for id := range 100_000 {
			records = append(records, registry.Record{
				Key:   fmt.Appendf(nil, `{"keytype":"SCHEMA","subject":"s%d","version":1,"magic":1}`, id),
				Value: fmt.Appendf(nil, `{"id":%d,"schema":%q}`, id, fmt.Sprint(id, text)),
			})
		}
		return records, nil
	}))
	handler := rest.New(store)
	for name, serve := range map[string]http.HandlerFunc{
		"registry": func(w http.ResponseWriter, r *http.Request) { handler.Serve(w, r, registry.AllowAll) },
		"bare":     func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, text) },
	} {
		b.Run(name, func(b *testing.B) {
			server := httptest.NewServer(serve)
			defer server.Close()
			for id := 0; b.Loop(); id = (id + 7919) % 100_000 {
				response := must(server.Client().Get(fmt.Sprint(server.URL, "/schemas/ids/", id)))
				must(io.Copy(io.Discard, response.Body))
				if response.Body.Close(); response.StatusCode != http.StatusOK {
					b.Fatal(response.Status)
				}
			}
		})
	}
}
