// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package match

import (
	"fmt"
	"net/url"
)

// These are the limits of the conditions of one search.
const (
	maxTextBytes    = 4096 // for each condition
	maxFields       = 8
	maxEncodedBytes = 256 << 10
)

// Conditions selects the messages that meet all conditions that are not empty.
type Conditions struct {
	Tags      string   // the message has one of these tags, which are separated by ||
	Key       string   // the message has this key or unique id
	LiteTopic string   // the message belongs to this lite topic
	SQL       string   // the properties match this SQL92 expression
	Body      string   // the decompressed body contains this text, also with JSON escapes or in GBK
	Fields    []string // the body is JSON, and has each of these fields, given as PATH=VALUE
}

// texts returns the conditions other than Fields, by their names in the encoded form.
func (c *Conditions) texts() map[string]*string {
	return map[string]*string{"tag": &c.Tags, "key": &c.Key, "lite-topic": &c.LiteTopic, "sql": &c.SQL, "body": &c.Body}
}

// Encode returns the conditions in the form of a URL's query. Unlike JSON, that form can hold any bytes.
func (c *Conditions) Encode() []byte {
	values := url.Values{"field": c.Fields}
	for name, text := range c.texts() {
		if *text != "" {
			values.Set(name, *text)
		}
	}
	return []byte(values.Encode())
}

// Decode reverses Encode. An unknown condition is an error, because ignoring it would select wrong messages.
func Decode(encoded []byte) (Conditions, error) {
	var c Conditions
	if len(encoded) > maxEncodedBytes {
		return c, fmt.Errorf("the conditions have %d bytes: want at most %d", len(encoded), maxEncodedBytes)
	}
	values, err := url.ParseQuery(string(encoded))
	if err != nil {
		return c, fmt.Errorf("decode the conditions: %w", err)
	}
	texts := c.texts()
	for name, list := range values {
		switch {
		case name == "field":
			c.Fields = list
		case texts[name] != nil && len(list) == 1:
			*texts[name] = list[0]
		default:
			return c, fmt.Errorf("the condition %.40q is unknown or repeated", name)
		}
	}
	return c, nil
}
