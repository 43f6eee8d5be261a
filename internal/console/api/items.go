// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package api

import (
	"encoding/json"
	"reflect"
	"time"

	"github.com/goddard-mq/goddard/internal/console/apierror"
)

// Item is embedded in the element type of a list whose elements fail alone. Each is decoded like a request of its own.
type Item struct {
	Invalid error `json:"-"` // says why the element could not be decoded
}

func (i *Item) item() *Item { return i }

type hasItem interface{ item() *Item }

// hasItems reports whether a type is a list whose elements embed Item.
func hasItems(t reflect.Type) bool {
	return t.Kind() == reflect.Slice && reflect.PointerTo(t.Elem()).Implements(reflect.TypeFor[hasItem]())
}

// readItems stores a JSON array in such a list. It returns false if the JSON is no array.
func readItems(array []byte, list reflect.Value, now time.Time) bool {
	var elements []json.RawMessage
	if json.Unmarshal(array, &elements) != nil || elements == nil {
		return false
	}
	list.Set(reflect.MakeSlice(list.Type(), len(elements), len(elements)))
	one := Operation{In: list.Type().Elem()}
	for i, element := range elements {
		in := list.Index(i).Addr().Interface().(hasItem)
		times, err := one.readJSON(element, in, now)
		if err != nil {
			err = apierror.Invalid("the body is not the expected JSON: %v", err)
		} else {
			err = one.complete(list.Index(i), nil, times, now)
		}
		in.item().Invalid = err
	}
	return true
}
