package jsonschema

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	lib "github.com/santhosh-tekuri/jsonschema/v6"

	"weir/test/harness/testseed"
)

// In these templates S is a subschema, C one that may be recursive, W a keyword, T a type, V a value, K a name, N a number
// and I a count.
var keywordGroups = [][]string{
	{`type:<T>`, `type:["null",<T>]`, `enum:[<V>,zz]`, `const:<V>`, `allOf:[<S>,<S>]`, `anyOf:[<S>,<S>]`, `oneOf:[<S>,<S>]`, `not:<S>`, `if:<S>,then:<S>,else:<S>`},
	{`type:integer`, `type:number`, `minimum:<N>`, `maximum:<N>`, `exclusiveMinimum:<N>`, `exclusiveMaximum:<N>`, `multipleOf:2`, `multipleOf:0.5`},
	{`type:string`, `minLength:<I>`, `maxLength:<I>`, `pattern:<K>`, `format:ipv6`},
	{`type:array`, `items:<C>`, `<tuple>:[<C>]`, `<tuple>:[<C>,<C>],<rest>:<C>`, `minItems:<I>`, `maxItems:<I>`, `uniqueItems:true`,
		`contains:<C>`, `contains:<C>,minContains:<I>`, `contains:<C>,maxContains:<I>`, `unevaluatedItems:<C>`},
	{`type:object`, `properties:{<K>:<C>}`, `properties:{<K>:<C>},additionalProperties:<C>`, `patternProperties:{<K>:<C>}`, `required:[<K>]`,
		`additionalProperties:false`, `unevaluatedProperties:<C>`},
	{`type:object,required:[a],properties:{a:<C>}`, `minProperties:<I>`, `maxProperties:<I>`, `propertyNames:{pattern:<K>}`, `dependencies:{<K>:[<K>]}`,
		`dependentRequired:{<K>:[<K>]}`, `dependentSchemas:{<K>:<S>}`, `properties:{<K>:<C>}`, `unevaluatedProperties:false`},
}

// generator makes similar schemas from one seed: each decision has its own seed, which noise sometimes replaces.
type generator struct {
	noise  *rand.Rand
	group  int
	modern bool
}

func (g generator) options(symbol string, depth int) []string {
	switch symbol {
	case "T":
		return kindNames[1:]
	case "K":
		return []string{"a", "b", "ab", "c"}
	case "I":
		return []string{"0", "1", "2", "3"}
	case "N":
		return []string{"-2", "-1.5", "-1", "0", "0.25", "1", "1.0", "1.5", "2", "3"}
	case "V":
		values := []string{"null", "true", "false", "<N>", "<N>", "<K>", `""`, `"::1"`, "[]", "{}"}
		if depth > 0 {
			values = append(values, "<N>", "[<V>]", "[<V>,<V>]", "[<I>,<I>,<V>]", "{<K>:<V>}", "{<K>:<V>}", "{a:<V>,<K>:<V>}", "{<K>:<V>,<K>:<V>,<K>:<V>}")
		}
		return values
	case "C":
		return append(g.options("S", depth), `{$ref:"#"}`, "false")
	case "S":
		if depth <= 0 {
			return []string{"true", "{type:<T>}", "{type:<T>}", "{const:<V>}", "{required:[<K>]}", "{minimum:<N>}"}
		}
		return []string{"{type:<T>}", "{<W>}", "{<W>}", "{<W>,<W>}"}
	case "tuple":
		return []string{map[bool]string{false: "items", true: "prefixItems"}[g.modern]}
	case "rest":
		return []string{map[bool]string{false: "additionalItems", true: "items"}[g.modern]}
	}
	return slices.Concat(keywordGroups[0], keywordGroups[g.group], keywordGroups[g.group])
}

func (g generator) expand(template string, seed uint64, depth int) string {
	r := rand.New(rand.NewPCG(seed, 0))
	for {
		before, rest, found := strings.Cut(template, "<")
		if !found {
			return template
		}
		symbol, after, _ := strings.Cut(rest, ">")
		options, pick := g.options(symbol, depth), r.Uint64()
		if g.noise.IntN(7) == 0 {
			pick = g.noise.Uint64()
		}
		template = before + g.expand(options[pick%uint64(len(options))], r.Uint64(), depth-1) + after
	}
}

// verdicts validates the values with the library alone.
func verdicts(t *testing.T, text string, values []any) (valid []bool) {
	c := lib.NewCompiler()
	c.DefaultDraft(lib.Draft7)
	c.UseLoader(nil)
	if err := c.AddResource(rootURL, mustDecode(t, text)); err != nil {
		t.Fatal(err)
	}
	s := c.MustCompile(rootURL)
	for _, v := range values {
		valid = append(valid, s.Validate(v) == nil)
	}
	return valid
}

func mustDecode(t *testing.T, text string) any {
	v, err := decode(quote(text))
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func setting(t *testing.T, name, fallback string) uint64 {
	n, err := strconv.ParseUint(cmp.Or(os.Getenv(name), fallback), 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func TestCompatibleReadersAcceptTheWritersData(t *testing.T) {
	first, seeds := setting(t, "WEIR_SEED", "1"), setting(t, "WEIR_SEEDS", testseed.Scale("40", "200"))
	var compatible, refused, unproven uint64
	for seed := first; seed < first+seeds; seed++ {
		g := generator{noise: rand.New(rand.NewPCG(seed, 1)), group: int(seed % uint64(len(keywordGroups)))}
		values := make([]any, 150)
		for i := range values {
			values[i] = mustDecode(t, g.expand("<V>", g.noise.Uint64(), 1+i%3))
		}
		var family []*parsed
		var valid [][]bool
		for i := range 10 {
			g.modern = i > 2
			draft := map[bool]string{false: `$schema:"http://json-schema.org/draft-07/schema#",`, true: draft2020}
			text := g.expand(fmt.Sprintf("{%s<W>,<W>,<W>}", draft[g.modern]), seed, 1+int(seed%5))
			family, valid = append(family, mustParse(t, text).(*parsed)), append(valid, verdicts(t, text, values))
			for k, v := range values[:30] {
				if _, err := family[i].Encode([]byte(canonical(v)), ""); (err == nil) != valid[i][k] {
					t.Fatalf("seed %d: %s: Encode and the library disagree on %s: %v", seed, text, canonical(v), err)
				}
			}
		}
		for i, w := range family {
			for j, r := range family {
				var rejected string
				for k, v := range values {
					if rejected == "" && valid[i][k] && !valid[j][k] {
						rejected = canonical(v)
					}
				}
				switch found := r.CheckReads(w); {
				case len(found) == 0 && rejected != "":
					t.Fatalf("seed %d: called compatible, but the reader rejects %s\nwriter %s\nreader %s", seed, rejected, w.normalized, r.normalized)
				case len(found) > 0 && (i == j || found[0].Kind == "TOO_COMPLEX"):
					t.Fatalf("seed %d: %v\nwriter %s\nreader %s", seed, found, w.normalized, r.normalized)
				case rejected != "":
					refused++
				case !slices.Contains(valid[i], true):
				case len(found) > 0:
					unproven++
				case w.normalized != r.normalized:
					compatible++
				}
			}
		}
	}
	t.Logf("%d changes passed; %d were refused with a counterexample, and %d without", compatible, refused, unproven)
	if seeds >= 100 && compatible < 10*seeds {
		t.Error("too few changes passed for the test to mean much")
	}
}
