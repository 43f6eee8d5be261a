// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package match

import (
	"reflect"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/message"
)

func TestJSONFields(t *testing.T) {
	t.Parallel()
	deep := strings.Repeat("[", 1<<20) + strings.Repeat("]", 1<<20)
	for _, row := range []struct {
		field, body string
		want        bool
	}{
		{"order.id=4711", `{"order": {"id": 4711}}`, true},
		{"$.order.id = 4711", "\uFEFF" + `{"order":{"id":"4711"}}`, true},
		{"id=4711", `{"order":{"id":4711}}`, false},
		{"id=4711", `{"id":47110}`, false},
		{"id=4711", `{"id":-4711}`, false},
		{"id=4711", `{"id":4.7110E3}`, true},
		{"id=4711", `text {"id":4711}`, false},
		{`id="4711"`, `{"id":4711}`, false},
		{`id="4711"`, `{"id":"4711"}`, true},
		{"id=9007199254740993", `{"id":9007199254740992}`, false},
		{"id=9007199254740993", `{"id":9007199254740993}`, true},
		{"id=1e999999999", `{"id":10e999999998}`, true},
		{"price=0.05", `{"price":5e-2}`, true},
		{"price=0", `{"price":-0.0}`, true},
		{"城市=Köln", `{"城市":"K\u00f6ln"}`, true},
		{"items.sku=b", `{"items":[{"sku":"a"},{"sku":"b"}]}`, true},
		{"items.0.sku=b", `{"items":[{"sku":"a"},{"sku":"b"}]}`, false},
		{"items.1.sku=b", `{"items":[{"sku":"a"},{"sku":"b"}]}`, true},
		{"labels=b", `{"labels":["a","b"]}`, true},
		{`a\.b=x=y`, `{"a.b":"x=y"}`, true},
		{"@this.id=1", `{"id":1}`, false},
		{"@type=order", `{"@type":"order"}`, true},
		{"paid=true", `{"paid":true}`, true},
		{"note=null", `{"note":null}`, true},
		{"note=null", `{}`, false},
		{"note=", `{}`, false},
		{"id=1", ``, false},
		{"id=1", `{"deep":` + deep + `,"id":1}`, true},
		{"a.b=1", deep, false},
		{"items.#.sku=b", `{"items":[{"sku":"a"},{"sku":"b"}]}`, true},
		{"items.#=2", `{"items":[2]}`, false},
		{"items.#=2", `{"items":[{"#":2}]}`, true},
		{"rows.id=2", `{"rows":[[{"id":1}],[{"id":2}]]}`, true},
		{"data.no=7", `{"data":"{\"no\": 7}"}`, true},
		{"data.no=7", `{"data":"text {\"no\": 7}"}`, false},
		{"data.0.name=张", `{"data":"[{\"name\":\"\\u5f20\"}]"}`, true},
		{"labels=b", `{"labels":"[\"a\",\"b\"]"}`, true},
		{"note=b", `{"note":"\"b\" and more"}`, false},
		{"no=7", `"{\"no\":7}"`, true},
		{"name=张三", "{\"name\":\"\xd5\xc5\xc8\xfd\"}", true},
		{"id=1", "{\"name\":\"\xd5\x5c\",\"id\":1}", true},
	} {
		m, err := Compile(Conditions{Fields: []string{row.field}})
		if err != nil {
			t.Fatal(err)
		}
		if got := m.Body([]byte(row.body), new(Seen)); got != row.want {
			t.Errorf("%s in %.60s: %t, want %t", row.field, row.body, got, row.want)
		}
	}
}

func TestText(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		text, body string
		want       bool
	}{
		{"张三", `{"name":"\u5f20\u4E09"}`, true},
		{"张三", `{"data":"{\"name\":\"\\u5f20\\u4e09\"}"}`, true},
		{"张三", `{"name":"\u5f20\u56db"}`, false},
		{`\u5f20`, `"\u5f20"`, true},
		{"a/b&😀", `"a\/b\u0026\ud83d\ude00"`, true},
		{"张三", "to \xd5\xc5\xc8\xfd", true},
		{"张/三", "\xd5\xc5\\/\xc8\xfd", true},
		{"学习", "\xd1\xa7\xcf\xb0", true}, // these bytes are also valid UTF-8
		{"张", "\xb0\xd5\xc5\xb0", false}, // the bytes belong to two characters
		{"张", "\xff\xd5\xc5", false},
		{"茅", "café", false},
		{"\xff\x00", "a\xff\x00", true},
	} {
		m, err := Compile(Conditions{Body: row.text})
		if err != nil || m.Body([]byte(row.body), new(Seen)) != row.want {
			t.Errorf("%q in %q: want %t; error: %v", row.text, row.body, row.want, err)
		}
	}
}

func TestProperties(t *testing.T) {
	t.Parallel()
	properties := message.AppendProperties(nil, map[string]string{
		message.PropTags: "Aa", message.PropKeys: "k1 k2", message.PropLiteTopic: "chat", "price": "5",
	})
	for want, all := range map[bool][]Conditions{
		true: {{}, {Tags: "*"}, {Tags: "x || Aa", Key: "k2", LiteTopic: "chat", SQL: "price > 3"}},
		// The tags Aa and BB have the same hash.
		false: {{Tags: "BB"}, {Key: "k"}, {LiteTopic: "other"}, {Tags: "Aa", SQL: "price > 5"}},
	} {
		for _, c := range all {
			if m, err := Compile(c); err != nil || m.Properties(properties) != want {
				t.Errorf("%+v: want %t; error: %v", c, want, err)
			}
		}
	}
}

func TestInvalidConditions(t *testing.T) {
	t.Parallel()
	all := []Conditions{
		{SQL: "price >"},
		{SQL: "price > 3 nonsense"},
		{Tags: "a | b"},
		{Body: strings.Repeat("x", maxTextBytes+1)},
		{Fields: strings.Fields(strings.Repeat("a=1 ", maxFields+1))},
	}
	for f := range strings.FieldsSeq("id =1 a..b=1 a!=1 a>=1 a==1 a[0]=1 " + strings.Repeat("a.", maxPathNames) + "a=1") {
		all = append(all, Conditions{Fields: []string{f}})
	}
	for _, c := range all {
		if _, err := Compile(c); err == nil {
			t.Errorf("%.100v is accepted", c)
		}
	}
	if _, err := Decode([]byte("regexp=a")); err == nil {
		t.Error("an unknown condition is accepted")
	}
}

func FuzzConditions(f *testing.F) {
	f.Add([]byte("field=a.b%3D1.5e3&tag=x&sql=a>1"), []byte(`{"a":[{"b":1500}]}`))
	f.Add([]byte("body=%ff%00"), []byte("\xff\x00"))
	f.Fuzz(func(t *testing.T, encoded, body []byte) {
		c, err := Decode(encoded)
		if err != nil {
			return
		}
		m, err := Compile(c)
		if err != nil {
			return
		}
		m.Body(body, new(Seen))
		m.Properties(body)
		if again, err := Decode(c.Encode()); err != nil || !reflect.DeepEqual(c, again) {
			t.Errorf("%+v became %+v: %v", c, again, err)
		}
	})
}
