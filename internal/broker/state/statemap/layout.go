// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package statemap

import (
	"bufio"
	"cmp"
	"reflect"
	"slices"

	"github.com/goddard-mq/goddard/internal/wire/javajson"
)

// Layout is the stored form of a map. Once a release has written it, it must never change.
type Layout[V any] struct {
	Encode func(Change[V]) []byte
	Decode func(content []byte) (Change[V], error)
	// WriteFile, if not nil, is used instead of Encode for the file. Errors stay in w.
	WriteFile func(w *bufio.Writer, all Change[V])
}

// lists is the default layout.
type lists[V any] struct {
	Removed []string      `json:"removed,omitempty"`
	Set     map[string]*V `json:"set,omitempty"`
}

func encodeLists[V any](c Change[V]) []byte {
	l := lists[V]{Set: map[string]*V{}}
	for key, v := range c {
		if v == nil {
			l.Removed = append(l.Removed, key)
		} else {
			l.Set[key] = v
		}
	}
	slices.Sort(l.Removed)
	return javajson.Marshal(&l, javajson.Bare)
}

func decodeLists[V any](content []byte) (Change[V], error) {
	var l lists[V]
	err := javajson.Unmarshal(content, &l)
	c := Change[V]{}
	for _, key := range l.Removed {
		c[key] = nil
	}
	for key, v := range l.Set {
		if v != nil {
			c[key] = v
		}
	}
	return c, err
}

// Object returns the layout {KEY:VALUE}, in which the zero value removes its key.
func Object[V any]() Layout[V] {
	return Layout[V]{
		Encode: func(c Change[V]) []byte {
			object := make(map[string]*V, len(c))
			for key, v := range c {
				object[key] = cmp.Or(v, new(V))
			}
			return javajson.Marshal(object, javajson.Standard)
		},
		Decode: func(content []byte) (Change[V], error) {
			var object map[string]*V
			err := javajson.Unmarshal(content, &object)
			for key, v := range object {
				object[key] = unlessZero(v)
			}
			return object, err
		},
	}
}

// unlessZero returns nil if v points to the zero value, and otherwise v.
func unlessZero[V any](v *V) *V {
	if v == nil || reflect.ValueOf(v).Elem().IsZero() {
		return nil
	}
	return v
}
