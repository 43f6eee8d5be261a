// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package message

import (
	"bytes"
	"unsafe"
)

// RocketMQ's broker stores the properties of a message in the iteration order of a Java HashMap with 128 buckets: by bucket,
// and within a bucket in insertion order. Goddard uses the same order so that both brokers store the same bytes.
const propertyBuckets = 128

// AppendInMapOrder appends the properties in props to dst in the order of Java's HashMap. If a name occurs repeatedly, the
// last value is used. Properties for which drop returns true are left out; drop can be nil. With up to 24 properties it
// does not allocate.
func AppendInMapOrder(dst, props []byte, drop func(name []byte) bool) []byte {
	var few [24]placedProperty
	m := PropertyMap{few[:0]}
	EachProperty(props, func(name, value []byte) bool {
		m.Put(name, value)
		return true
	})
	return m.Append(dst, drop)
}

// PropertyMap holds properties in the order of Java's HashMap. The zero value is empty and ready to use.
type PropertyMap struct{ placed []placedProperty }

// Put sets a property and replaces an earlier value. It ignores properties with an empty name or value, which cannot be
// encoded. m keeps references to the slices.
func (m *PropertyMap) Put(name, value []byte) {
	if len(name) > 0 && len(value) > 0 {
		m.placed = place(m.placed, name, value)
	}
}

// PutText is like Put for strings.
func (m *PropertyMap) PutText(name, value string) {
	m.Put(unsafe.Slice(unsafe.StringData(name), len(name)), unsafe.Slice(unsafe.StringData(value), len(value)))
}

// Append appends the encoded properties to dst, without those for which drop returns true. drop can be nil.
func (m *PropertyMap) Append(dst []byte, drop func(name []byte) bool) []byte {
	for i := range m.placed {
		p := &m.placed[i]
		if drop != nil && drop(p.name) {
			continue
		}
		dst = append(dst, p.name...)
		dst = append(dst, nameEnd)
		dst = append(dst, p.value...)
		dst = append(dst, valueEnd)
	}
	return dst
}

// Reset removes all properties. It keeps memory for a few.
func (m *PropertyMap) Reset() {
	if cap(m.placed) > 2*manyProperties {
		m.placed = nil
		return
	}
	clear(m.placed)
	m.placed = m.placed[:0]
}

type placedProperty struct {
	name, value []byte
	bucket      uint8
}

// place inserts a property as the last of its bucket, or replaces the value of the property with the same name.
func place(placed []placedProperty, name, value []byte) []placedProperty {
	at, bucket := len(placed), propertyBucket(name)
	for at > 0 && placed[at-1].bucket > bucket {
		at--
	}
	for i := at - 1; i >= 0 && placed[i].bucket == bucket; i-- {
		if bytes.Equal(placed[i].name, name) {
			placed[i].value = value
			return placed
		}
	}
	placed = append(placed, placedProperty{})
	copy(placed[at+1:], placed[at:])
	p := &placed[at]
	p.name, p.value, p.bucket = name, value, bucket
	return placed
}

// propertyBucket returns the bucket of a name in Java's HashMap, which mixes the upper half of the hash into the lower half.
func propertyBucket(name []byte) uint8 {
	h := uint32(HashString(name))
	return uint8((h ^ h>>16) % propertyBuckets)
}
