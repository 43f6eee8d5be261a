// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagefile

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/tidwall/gjson"

	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Message is the message of one line.
type Message = messageadmin.FileMessage

// ignored lists the fields of exports that describe the stored copy, and are not part of a message.
var ignored = []string{
	"offset", "offsetId", "place", "stored", "storedAt", "bornHost", "attempts", "originalId", "reason",
	"bodyGbk", "decoded", "decodeError",
}

// fields holds the JSON of the values of a line that were not read yet, and the first error.
type fields struct {
	values map[string]string
	err    error
}

// parse returns the message of a line that is not empty.
func parse(line []byte) (*Message, error) {
	if !utf8.Valid(line) {
		return nil, errors.New("the text is not UTF-8: save the file as UTF-8, and put binary bodies into bodyBase64")
	}
	if line[0] != '{' {
		return nil, fmt.Errorf("want a JSON object such as {\"body\":\"text\"}, not %.20q. jq -c '.[]' converts a JSON array, and 'goddard produce' sends plain lines", line)
	}
	if !json.Valid(line) {
		return nil, syntaxError(line)
	}
	values, err := object(string(line))
	if err != nil {
		return nil, err
	}
	f := &fields{values: values}
	m := &Message{Flag: f.number("flag", 0), Born: f.time("bornAt"), Properties: f.properties()}
	m.Body = f.body(m.Properties[message.PropNoBody] != "")
	m.Topic, m.Broker, m.Queue = f.text("topic"), f.text("broker"), f.number("queue", -1)
	m.Queue = f.number("ancestorQueue", m.Queue)
	m.Stored, _ = time.Parse(time.RFC3339, strings.Trim(values["storedAt"], `"`))
	if original := f.text("originalTopic"); protocol.IsDeadLetterTopic(m.Topic) || protocol.IsRetryTopic(m.Topic) {
		m.Topic, m.Broker, m.Queue = cmp.Or(original, m.Topic), "", -1
	}
	if fault := f.text("fault"); fault != "" {
		f.fail("the export could not decompress the body (%.200s): remove the field fault to import the compressed bytes", fault)
	}
	for _, name := range slices.Sorted(maps.Keys(f.values)) {
		if !slices.Contains(ignored, name) { // before other errors, because a misspelled field causes them
			return nil, fmt.Errorf("unknown field %.40q: want body or bodyBase64, and optionally id, tag, keys, shardingKey, flag and properties", name)
		}
	}
	if f.err != nil {
		return nil, f.err
	}
	return m, nil
}

// maxValues limits the fields of an object. More do not fit into the properties of a message.
const maxValues = message.MaxProperties / 2

// usualValues is the number of fields of an exported message, with some to spare.
const usualValues = 20

// object returns the JSON of each value of an object, without those that are null. The text must be valid JSON. Unlike
// json.Unmarshal, object refuses a name that occurs twice.
func object(text string) (values map[string]string, err error) {
	if text[0] != '{' {
		return nil, errors.New("want a JSON object")
	}
	values = make(map[string]string, min(strings.Count(text, `":`), usualValues))
	gjson.Parse(text).ForEach(func(name, value gjson.Result) bool {
		switch {
		case len(values) == maxValues:
			err = fmt.Errorf("the object has more than %d fields", maxValues)
		case values[name.Str] != "":
			err = fmt.Errorf("%.40q occurs twice", name.Str)
		}
		values[name.Str] = value.Raw
		return err == nil
	})
	maps.DeleteFunc(values, func(_, value string) bool { return value == "null" })
	return values, err
}

// syntaxError explains why a line is not valid JSON.
func syntaxError(line []byte) error {
	d := json.NewDecoder(bytes.NewReader(line))
	switch err := d.Decode(new(json.RawMessage)); {
	case err == nil:
		rest := bytes.TrimSpace(line[d.InputOffset():])
		return fmt.Errorf("%.20q follows the object: want one object per line, without commas between them", rest)
	case errors.Is(err, io.ErrUnexpectedEOF):
		return errors.New("the object does not end in this line: the file is cut off, or is indented JSON, which jq -c . converts")
	default:
		return fmt.Errorf("invalid JSON: %w", err)
	}
}

func (f *fields) fail(format string, args ...any) {
	if f.err == nil {
		f.err = fmt.Errorf(format, args...)
	}
}

// maxField limits the JSON of a field other than the body before it is decoded, in bytes. It leaves room for escapes and spaces.
const maxField = 16 * message.MaxProperties

// take returns the value of a field and marks it as read. It returns "" if the line has no such field.
func (f *fields) take(name string) string {
	value := f.values[name]
	delete(f.values, name)
	if len(value) > maxField && name != "body" && name != "bodyBase64" {
		f.fail("%s has %d bytes: the limit for properties, tag and keys together is %d", name, len(value), message.MaxProperties)
		return ""
	}
	return value
}

func (f *fields) text(name string) string { return f.scalar(name, f.take(name)) }

// scalar returns a string, or a number or a boolean as it is written. what names the value in errors.
func (f *fields) scalar(what, value string) string {
	switch {
	case value == "" || value == "null":
		return ""
	case value[0] == '{' || value[0] == '[':
		f.fail("%s must be a string, not an object or a list: in jq, tojson makes a string of it", what)
		return ""
	case value[0] != '"':
		return value
	case !strings.Contains(value, `\u`):
		return gjson.Parse(value).Str
	}
	var text string
	if err := json.Unmarshal([]byte(value), &text); err != nil {
		f.fail("%s: %w", what, err)
	}
	const replacement = string(utf8.RuneError) // json.Unmarshal puts it in the place of half a surrogate pair
	if n := strings.Count(text, replacement); n > 0 && n > strings.Count(value, replacement)+strings.Count(strings.ToLower(value), `\ufffd`) {
		f.fail(`%s has half a surrogate pair (\ud800 to \udfff), which is no character: put binary bodies into bodyBase64`, what)
	}
	return text
}

func (f *fields) number(name string, missing int32) int32 {
	text := f.text(name)
	if text == "" {
		return missing
	}
	n, err := textvalue.Int(strings.TrimSuffix(text, ".0"), 32) // data frames write a column with gaps as fractions
	if err != nil {
		f.fail("%s %.40q: %w", name, text, err)
	}
	return int32(n)
}

func (f *fields) time(name string) time.Time {
	text := f.text(name)
	if text == "" {
		return time.Time{}
	}
	at, err := textvalue.Clock{Now: time.Now()}.Time(text)
	if err != nil {
		f.fail("%s %.40q: %w", name, text, err)
	}
	return at
}

// binary decodes a field in base64. It accepts both alphabets, and missing padding.
func (f *fields) binary(name string) []byte {
	text := strings.TrimRight(f.text(name), "=\r\n")
	encoding := base64.RawStdEncoding
	if strings.ContainsAny(text, "-_") {
		encoding = base64.RawURLEncoding
	}
	data, err := encoding.DecodeString(text)
	if err != nil {
		f.fail("%s: %w", name, err)
	}
	return data
}

// body returns the body of a line. mayLack is true for a message whose properties say that it has none.
func (f *fields) body(mayLack bool) []byte {
	text, data := f.text("body"), f.binary("bodyBase64")
	switch {
	case f.text("tombstone") == "true":
		if text != "" || len(data) > 0 {
			f.fail("a tombstone has no body: remove one of the two fields")
		}
	case text != "" && len(data) > 0:
		f.fail("body and bodyBase64 are both set: remove one of them")
	case text != "":
		data = []byte(text)
	case len(data) == 0 && !mayLack:
		f.fail("body and bodyBase64 are missing or empty: RocketMQ has no empty messages")
	}
	if len(data) > message.DefaultMaxDecompressed {
		f.fail("the body has more than %d MiB", message.DefaultMaxDecompressed>>20)
	}
	return data
}
