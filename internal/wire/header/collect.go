// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package header

import "strconv"

// Collect returns the fields that e writes.
func Collect(e Encoder) Fields {
	var c collector
	e.EncodeFields(&c)
	return c.fields
}

type collector struct{ fields Fields }

func (c *collector) Text(key, value string) { c.fields.Add(key, value) }

func (c *collector) Bytes(key string, value []byte) { c.fields.Add(key, string(value)) }

func (c *collector) Int32(key string, value int32) { c.Int64(key, int64(value)) }

func (c *collector) Int64(key string, value int64) { c.Text(key, strconv.FormatInt(value, 10)) }

func (c *collector) Bool(key string, value bool) { c.Text(key, strconv.FormatBool(value)) }
