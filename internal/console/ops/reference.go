// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package ops

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/console/account"
	"github.com/goddard-mq/goddard/internal/console/api"
)

// referencePage is the OpenAPI document in a form for people.
type referencePage struct {
	Operations []operationRow `json:"operations" doc:"all operations of the API, sorted by path"`
	Objects    []objectRow    `json:"objects" doc:"all JSON objects that have a name, sorted by it"`
}

type operationRow struct {
	Method     string         `json:"method" doc:"HTTP method of the operation"`
	Path       string         `json:"path" doc:"path of the operation, including /api/v1; a name in braces is a parameter"`
	Action     string         `json:"action" doc:"summary of what the operation does"`
	Role       account.Role   `json:"role" doc:"lowest role that may call the operation: viewer, operator or admin"`
	Parameters []parameterRow `json:"parameters" doc:"parameters of the operation, whether in the path, the query or the body"`
	Response   typeName       `json:"response" doc:"JSON object or media types of a successful response"`
}

type objectRow struct {
	Name   string         `json:"name" doc:"name of the object's schema in the OpenAPI document"`
	Fields []parameterRow `json:"fields" doc:"fields of the object, sorted by name"`
}

// parameterRow is a parameter of an operation, or a field of an object.
type parameterRow struct {
	Name     string   `json:"name" doc:"name of the parameter or field"`
	Text     string   `json:"text" doc:"description, with the allowed values"`
	Type     typeName `json:"type" doc:"type of the value"`
	In       string   `json:"in,omitempty" doc:"where a parameter is sent: path, query or body"`
	Required bool     `json:"required" doc:"whether the value is always present"`
}

type typeName struct {
	Text   string `json:"text" doc:"the type in words, such as array of string"`
	Object string `json:"object,omitempty" doc:"name of the object that the type refers to"`
}

// document has the parts of the OpenAPI document that the page shows.
type document struct {
	Paths map[string]map[string]struct { // by path, then by method in lower case
		Parameters []struct {
			Name, In, Description string
			Required              bool
			Schema                schema
		}
		RequestBody content
		Responses   map[string]content // by HTTP status
	}
	Components struct{ Schemas map[string]schema }
}

type content struct {
	Content map[string]struct{ Schema schema } // by media type
}

type schema struct {
	Ref                 string `json:"$ref"`
	Type                any    // the name of a type, or a list of names
	Format, Description string
	Enum, Required      []string
	Items               *schema
	Properties          map[string]schema
	// AdditionalProperties is the schema of the values of a map, or false in a request body.
	AdditionalProperties json.RawMessage
}

const jsonMedia = "application/json"

func showReference(context.Context, *api.Call, *api.None) (*referencePage, error) {
	operations := Operations()
	encoded, err := json.Marshal(Document(operations))
	if err != nil {
		return nil, fmt.Errorf("encode the OpenAPI document: %w", err)
	}
	var d document
	if err := json.Unmarshal(encoded, &d); err != nil {
		return nil, fmt.Errorf("read the OpenAPI document: %w", err)
	}
	p := &referencePage{}
	for _, o := range operations {
		p.Operations = append(p.Operations, d.rowOf(o))
	}
	slices.SortStableFunc(p.Operations, func(a, b operationRow) int { return strings.Compare(a.Path, b.Path) })
	for name, object := range d.Components.Schemas {
		p.Objects = append(p.Objects, objectRow{name, object.fields("")})
	}
	slices.SortFunc(p.Objects, func(a, b objectRow) int {
		return cmp.Or(strings.Compare(strings.ToLower(a.Name), strings.ToLower(b.Name)), strings.Compare(a.Name, b.Name))
	})
	return p, nil
}

// rowOf returns what the document says about an operation.
func (d *document) rowOf(o *api.Operation) operationRow {
	described := d.Paths[o.Path][strings.ToLower(o.Method)]
	row := operationRow{Method: o.Method, Path: api.Prefix + o.Path, Action: o.Action, Role: o.Needs, Parameters: []parameterRow{}}
	for _, p := range described.Parameters {
		if p.Name != "cluster" { // All operations have this parameter, so the page names it once.
			p.Schema.Description = p.Description
			row.Parameters = append(row.Parameters, p.Schema.row(p.Name, p.In, p.Required))
		}
	}
	row.Parameters = append(row.Parameters, described.RequestBody.Content[jsonMedia].Schema.fields("body")...)
	success := described.Responses["200"].Content
	if result := success[jsonMedia].Schema; result.Ref != "" {
		row.Response = result.typeName()
	} else {
		row.Response.Text = strings.Join(slices.Sorted(maps.Keys(success)), " or ")
	}
	return row
}

// fields returns a row for each field of an object.
func (s schema) fields(in string) []parameterRow {
	rows := []parameterRow{}
	for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
		rows = append(rows, s.Properties[name].row(name, in, slices.Contains(s.Required, name)))
	}
	return rows
}

func (s schema) row(name, in string, required bool) parameterRow {
	text := s.Description
	if len(s.Enum) > 0 {
		text = strings.TrimPrefix(text+"; one of "+strings.Join(s.Enum, ", "), "; ")
	}
	return parameterRow{Name: name, Text: text, Type: s.typeName(), In: in, Required: required}
}

func (s schema) typeName() typeName {
	var values schema
	switch {
	case s.Ref != "":
		return typeName{Text: path.Base(s.Ref), Object: path.Base(s.Ref)}
	case s.Items != nil:
		return s.Items.within("array")
	case json.Unmarshal(s.AdditionalProperties, &values) == nil:
		return values.within("map")
	case s.Format == "date-time":
		return typeName{Text: "time"}
	case s.Type == nil:
		return typeName{Text: "any JSON value"}
	}
	// A list of types is printed as "[number null]".
	return typeName{Text: strings.ReplaceAll(strings.Trim(fmt.Sprint(s.Type), "[]"), " ", " or ")}
}

// within returns the type of a container whose elements have the schema.
func (s schema) within(container string) typeName {
	element := s.typeName()
	return typeName{Text: container + " of " + element.Text, Object: element.Object}
}
