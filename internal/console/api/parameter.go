// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package api

import (
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// NameOf returns the name of a field in requests and JSON, "" if it is not part of them.
func NameOf(f reflect.StructField) string {
	name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
	if name == "-" {
		return ""
	}
	return name
}

// ParametersOf returns the fields of a struct that are parameters.
func ParametersOf(t reflect.Type) []reflect.StructField {
	return slices.DeleteFunc(reflect.VisibleFields(t), func(f reflect.StructField) bool { return f.Anonymous || NameOf(f) == "" })
}

// Parameter is a field of Operation.In with its parsed tags, which Operate describes.
type Parameter struct {
	Name   string // is the name in requests
	Index  []int  // is the argument for reflect.Value.FieldByIndex
	Type   reflect.Type
	Secret bool // is true if the audit log must not have the value

	wildcard, enum         string
	ahead, needed, selects bool
	most                   int64
}

// parameters holds the results of parametersIn by type.
var parameters sync.Map

// Parameters returns the parameters of the operation. The caller must not modify them.
func (o *Operation) Parameters() []Parameter { return parametersIn(o.In) }

func parametersIn(t reflect.Type) []Parameter {
	if known, ok := parameters.Load(t); ok {
		return known.([]Parameter)
	}
	var list []Parameter
	for _, f := range ParametersOf(t) {
		most, _ := strconv.ParseInt(f.Tag.Get("most"), 10, 64) // It is 0 without the tag.
		list = append(list, Parameter{
			Name:     NameOf(f),
			Index:    f.Index,
			Type:     f.Type,
			Secret:   f.Tag.Get("secret") != "",
			wildcard: "{" + NameOf(f) + "}",
			enum:     f.Tag.Get("enum"),
			ahead:    f.Tag.Get("time") == "ahead",
			needed:   f.Tag.Get("need") != "",
			selects:  f.Tag.Get("selects") != "",
			most:     most,
		})
	}
	parameters.Store(t, list)
	return list
}
