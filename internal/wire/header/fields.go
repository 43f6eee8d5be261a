// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package header

// Field is one entry of extFields. In a received command, Key and Value point into the read buffer.
type Field struct{ Key, Value []byte }

// Fields contains the extFields of a command in the order of the frame. If a key occurs twice, the last value is used.
type Fields []Field

// Get returns the value of key without copying it, and whether the key exists.
func (f Fields) Get(key string) ([]byte, bool) {
	for i := len(f) - 1; i >= 0; i-- {
		if string(f[i].Key) == key {
			return f[i].Value, true
		}
	}
	return nil, false
}

// Text returns a copy of the value of key, or "" if it is absent.
func (f Fields) Text(key string) string {
	v, _ := f.Get(key)
	return string(v)
}

// Add appends a field. It allocates; frequent commands should use an Encoder instead.
func (f *Fields) Add(key, value string) {
	*f = append(*f, Field{Key: []byte(key), Value: []byte(value)})
}
