package filter

import (
	"context"
	"errors"
	"math/big"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/ops/admin/decode"
)

const order = `{"status": "FAILED", "amount": 100.50, "id": 9007199254740993, "name": "\u5f20\u4f1f", "paid": false, "note": null,
	"quote": "say \"hi\", [ok]}", "offset": 1, "first name": "Jos\u00e9", "城市": "北京", "zip": "01234", "empty": [], "at": "2026-01-31T14:00:00.000Z",
	"customer": {"address": {"city": "Köln"}}, "items": [{"sku": "A", "n": 1}, {"sku": "B", "n": 5}], "tags": ["red", ["blue"]]}`

func record(key, value string) *decode.Record {
	return new(decode.Decoder).Decode(context.Background(), &kgo.Record{
		Key: []byte(key), Value: []byte(value), Partition: 2, Offset: 42, Timestamp: time.Date(2020, 1, 31, 14, 0, 0, 0, time.UTC),
		Headers: []kgo.RecordHeader{{Key: "trace.id", Value: []byte("abc")}, {Key: "try", Value: []byte("1")}, {Key: "try", Value: []byte("3")}, {Key: "nil"}},
	})
}

func expect(t *testing.T, r *decode.Record, want bool, filters ...string) {
	t.Helper()
	for _, text := range filters {
		if f, err := Parse(text); err != nil || f.Match(r) != want {
			t.Errorf("%s: want %t, error %v", text, want, err)
		}
	}
}

func TestMatch(t *testing.T) {
	r := record("17", order)
	expect(t, r, true, ``, `status = "FAILED" and amount > 100`, `status=FAILED AND amount>=100.5`, `status == 'FAILED'`, `amount = 1.005e2`,
		`id = 9007199254740993`, `id > 9007199254740992`, `name = 张伟`, `name = "\u5f20\u4f1f"`, `城市 = 北京`, `["first name"] = José`,
		`paid = false`, `note = null`, `missing = null`, `status != null`, `empty != null`, `note != 1`, `quote = 'say "hi", [ok]}'`,
		`customer.address.city contains öl`, `customer contains Köln`, `items.sku = B`, `items[1].n = 5`, `items.sku != C`, `tags = blue`,
		`key = 17`, `key > 9`, `key < "9"`, `zip = 1234`, `partition = 2`, `offset = 42`, `value.offset = 1`, `.offset = 1`, `value contains 张`,
		`headers.trace.id = abc`, `headers["try"] > 2`, `headers.nil = null`, `headers.none = null`, `at > "2026-01-31"`,
		`timestamp = 2020-01-31T14:00:00Z`, `timestamp = 1580479200`, `timestamp < 1h`, `amount > -1e999999`,
		`paid = true and paid = true or paid = false`, `not paid = true and not (amount < 1 or amount > 200)`, `not missing = 1`)
	expect(t, r, false, `status = failed`, `amount > 100.5`, `id = 9007199254740992`, `missing != 1`, `missing < 1`, `status = null`,
		`status > 1`, `amount > "abc"`, `zip = "1234"`, `items[0].sku = B`, `items[2].n > 0`, `items.sku != A`, `customer = 1`, `status.x = FAILED`,
		`customer[0] != null`, `key.id = 17`, `headers.try = 2`, `paid = true and (paid = true or paid = false)`, `note = "null"`, `notes = 1`)
	expect(t, record("\x00\x01\xfe", "\x00\x00\x00\x00\x00\x00\x30\x39"), true, `value = 12345`, `key = "0001fe"`)
	expect(t, record("", "\x00\x00\x00\x00\x07needs a schema"), false, `status = null`, `status != null`, `status != x`)
}

func TestTimesCompareAsTimes(t *testing.T) {
	r := record("", `{"at":"2026-01-31T14:00:00.000Z","later":"2026-01-31T14:00:00.500Z","local":"2026-01-31T14:00:00.000","day":"2026-02-01"}`)
	expect(t, r, true, `at = "2026-01-31T14:00:00Z"`, `at >= "2026-01-31T14:00:00Z"`, `at > "2026-01-31T14:30:00+01:00"`,
		`later > "2026-01-31T14:00:00Z"`, `local <= "2026-01-31T14:00:00"`, `day > "2026-01-31T14:00:00Z"`)
	expect(t, r, false, `at < "2026-01-31T14:00:00Z"`, `later <= "2026-01-31T14:00:00Z"`, `local > "2026-01-31T14:00:00"`)
}

func TestErrorsNameThePosition(t *testing.T) {
	for text, want := range map[string]string{
		`status = “FAILED”`:                    `character 10: expected a value, but found "\u201cFAILED`,
		`名字 = "x”`:                             `character 6: this quote is not closed: "\"x\u201d"`,
		"a =\u00a01":                           `character 4: expected a value, but found "\u00a01"`,
		`status`:                               "character 7: expected =, !=, <, <=, >, >= or contains, but the filter ends",
		`a = 1 && b = 2`:                       `character 7: expected "and", "or" or the end`,
		`(a = 1`:                               `character 7: expected "and", "or" or ")"`,
		`a = 1 and`:                            "character 10: expected the name of a field",
		`a > 1O0`:                              `character 5: "1O0" is not a number`,
		`a[x] = 1`:                             "character 3: expected an index",
		`a = "\d"`:                             "JSON's escapes",
		`a < null`:                             "null goes only with",
		`headers = 1`:                          "name a header",
		`offset.x = 1`:                         "write value.offset",
		`timestamp > soon`:                     "is not a time",
		strings.Repeat("(", 100):               "nested more than",
		strings.Repeat("a=1 or ", 101) + "a=1": "more than 100 conditions",
		strings.Repeat("a", maxBytes+1):        "the limit is",
	} {
		if _, err := Parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40s: got %v, want %s", text, err, want)
		}
	}
}

func FuzzFilter(f *testing.F) {
	f.Add(`items[1].n >= 5 or not (["first name"] contains 'é' and headers.try != null)`, order)
	f.Add(`value[0].a = "\""`, `[[{"a":"\"","a":[]}],{},"\\",-0.1e+2]`)
	f.Fuzz(func(t *testing.T, text, value string) {
		parsed, err := Parse(text)
		if mistake, ok := errors.AsType[*Error](err); ok && (mistake.Position < 1 || mistake.Position > utf8.RuneCountInString(text)+1) {
			t.Errorf("%q: %v", text, err)
		}
		negated, err := Parse("not (" + text + ")")
		if r := record(value, value); parsed != nil && err == nil && !strings.Contains(text, "timestamp") && parsed.Match(r) == negated.Match(r) {
			t.Errorf("%q and its negation agree on %q", text, value)
		}
	})
}

func FuzzNumbersCompareAsFractions(f *testing.F) {
	f.Add("-0.010e3", "-10")
	f.Add("0", "-0.0")
	f.Add("99", "100.")
	f.Fuzz(func(t *testing.T, a, b string) {
		x, xOK := parseDecimal([]byte(a))
		y, yOK := parseDecimal([]byte(b))
		if !xOK || !yOK || max(x.exponent, -x.exponent, y.exponent, -y.exponent) > 1000 {
			return
		}
		p, pOK := new(big.Rat).SetString(a)
		q, qOK := new(big.Rat).SetString(b)
		if pOK && qOK && x.compare(y) != p.Cmp(q) {
			t.Errorf("%s and %s compare as %d", a, b, x.compare(y))
		}
	})
}
