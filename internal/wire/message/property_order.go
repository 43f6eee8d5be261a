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
	var few [24]property
	var places [len(few)]place
	all := few[:0]
	EachProperty(props, func(name, value []byte) bool {
		all = append(all, property{name, value})
		return true
	})
	return appendInOrder(dst, all, mapOrder(places[:0], all), drop)
}

// PropertyMap holds properties in the order of Java's HashMap. The zero value is empty and ready to use.
//
// The messages of a producer usually have the same names with different values. So a map that is reused computes the
// order again only if the names differ from those of its last Append.
type PropertyMap struct {
	all   []property // holds the arguments of each Put
	order []place    // is the order for the names
	names []byte     // holds the names at the last Append, each followed by 0x01
}

type property struct{ name, value []byte }

// Put sets a property and replaces an earlier value. It ignores properties with an empty name or value, which cannot be
// encoded. The name must not contain 0x01. m keeps references to the slices.
func (m *PropertyMap) Put(name, value []byte) {
	if len(name) > 0 && len(value) > 0 {
		m.all = append(m.all, property{name, value})
	}
}

// PutText is like Put for strings.
func (m *PropertyMap) PutText(name, value string) {
	m.Put(unsafe.Slice(unsafe.StringData(name), len(name)), unsafe.Slice(unsafe.StringData(value), len(value)))
}

// Append appends the encoded properties to dst, without those for which drop returns true. drop can be nil.
func (m *PropertyMap) Append(dst []byte, drop func(name []byte) bool) []byte {
	if !m.hasSameNames() {
		m.order = mapOrder(m.order[:0], m.all)
		m.names = m.names[:0]
		for i := range m.all {
			m.names = append(m.names, m.all[i].name...)
			m.names = append(m.names, nameEnd)
		}
	}
	return appendInOrder(dst, m.all, m.order, drop)
}

// hasSameNames reports whether the properties have the names in m.names.
func (m *PropertyMap) hasSameNames() bool {
	rest := m.names
	for i := range m.all {
		name := m.all[i].name
		if len(rest) <= len(name) || rest[len(name)] != nameEnd || !bytes.Equal(rest[:len(name)], name) {
			return false
		}
		rest = rest[len(name)+1:]
	}
	return len(rest) == 0
}

// Reset removes all properties. It keeps memory for a few.
func (m *PropertyMap) Reset() {
	const keptNameBytes = 4 << 10
	if cap(m.all) > 2*manyProperties || cap(m.names) > keptNameBytes {
		*m = PropertyMap{}
		return
	}
	clear(m.all)
	m.all = m.all[:0]
}

// place is a position in Java's HashMap.
type place struct {
	property int32 // is the index of the property in its list
	bucket   uint8
}

// mapOrder returns the order of a list of properties, in the memory of the empty slice order. A property becomes the last
// of its bucket, or takes the place of an earlier property with the same name.
func mapOrder(order []place, all []property) []place {
	for i := range all {
		name := all[i].name
		own := place{int32(i), propertyBucket(name)}
		at := len(order)
		for at > 0 && order[at-1].bucket > own.bucket {
			at--
		}
		same := at - 1
		for same >= 0 && order[same].bucket == own.bucket && !bytes.Equal(all[order[same].property].name, name) {
			same--
		}
		if same >= 0 && order[same].bucket == own.bucket {
			order[same] = own
			continue
		}
		order = append(order, place{})
		copy(order[at+1:], order[at:])
		order[at] = own
	}
	return order
}

// appendInOrder appends the encoded properties to dst, without those for which drop returns true. drop can be nil.
func appendInOrder(dst []byte, all []property, order []place, drop func(name []byte) bool) []byte {
	for _, at := range order {
		p := &all[at.property]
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

// propertyBucket returns the bucket of a name in Java's HashMap, which mixes the upper half of the hash into the lower half.
func propertyBucket(name []byte) uint8 {
	h := uint32(HashString(name))
	return uint8((h ^ h>>16) % propertyBuckets)
}
