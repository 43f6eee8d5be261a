// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"context"
	"encoding/json"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"time"
)

// object is a JSON object.
type object map[string]any

// document returns the OpenAPI document of the operations. It is derived from their types.
func document(ops []*operation) object {
	schemas := object{}
	paths := map[string]object{}
	for _, o := range ops {
		if paths[o.path] == nil {
			paths[o.path] = object{}
		}
		paths[o.path][strings.ToLower(o.method)] = o.describe(schemas)
	}
	schemaOf(reflect.TypeFor[failure](), schemas)
	return object{
		"openapi": "3.1.0",
		"info": object{
			"title": "Goddard", "version": "1",
			"description": "Administration of a cluster, and sending and receiving messages over HTTP. Times are in RFC 3339; requests can also have " +
				"forms such as 2026-01-31 8:00, @SECONDS and 10m. Requests apply to the first " +
				"cluster, or to the one in the parameter cluster. If only some brokers have responded, the header Goddard-Warning says so.",
		},
		"security": []object{{"password": []string{}}, {"token": []string{}}},
		"paths":    paths,
		"components": object{
			"schemas": schemas,
			"securitySchemes": object{
				"password": object{"type": "http", "scheme": "basic", "description": "name and password of a user of the console"},
				"token":    object{"type": "http", "scheme": "bearer", "description": "JWT of the provider of single sign-on"},
			},
		},
	}
}

// describe returns the operation object.
func (o *operation) describe(schemas object) object {
	parameters := []object{{"name": "cluster", "in": "query", "description": "name of the cluster; default: the first one", "schema": object{"type": "string"}}}
	if o.takesNamespace() {
		parameters = append(parameters, object{
			"name":        "namespace",
			"in":          "query",
			"description": "namespace of all topics and groups in the request; lists then show only that namespace; default: none",
			"schema":      object{"type": "string"},
		})
	}
	body, required := object{}, []string{}
	for _, f := range reflect.VisibleFields(o.in) {
		name := nameOf(f)
		if f.Anonymous || name == "" {
			continue
		}
		inPath, need := strings.Contains(o.path, "{"+name+"}"), f.Tag.Get("need") != ""
		if !inPath && o.method != http.MethodGet && o.method != http.MethodDelete {
			body[name] = fieldSchema(o.in, f, schemas)
			if need {
				required = append(required, name)
			}
			continue
		}
		where := "query"
		if inPath {
			where = "path"
		}
		parameters = append(parameters, object{"name": name, "in": where, "required": inPath || need, "description": descriptionOf(o.in, f), "schema": fieldSchema(o.in, f, schemas)})
	}
	content := object{"application/json": object{"schema": schemaOf(o.out, schemas)}}
	switch o.out {
	case reflect.TypeFor[download]():
		content = object{}
		for _, media := range o.media {
			content[media] = object{}
		}
	case reflect.TypeFor[tail]():
		content = object{"text/event-stream": object{}}
	}
	failed := object{"description": "the request failed", "content": object{"application/json": object{"schema": object{"$ref": "#/components/schemas/failure"}}}}
	d := object{
		"summary": o.action, "description": "Needs the role " + string(o.needs) + ".", "operationId": o.id(), "parameters": parameters,
		"responses": object{"200": object{"description": "success", "content": content}, "default": failed},
	}
	if len(body) > 0 {
		schema := object{"type": "object", "properties": body, "additionalProperties": false}
		if len(required) > 0 {
			schema["required"] = required
		}
		d["requestBody"] = object{"required": true, "content": object{"application/json": object{"schema": schema}}}
	}
	return d
}

// id returns a unique name such as getTopicsTopic.
func (o *operation) id() string {
	id := strings.ToLower(o.method)
	for part := range strings.FieldsFuncSeq(o.path, func(r rune) bool { return r == '/' || r == '{' || r == '}' || r == '-' }) {
		id += strings.ToUpper(part[:1]) + part[1:]
	}
	return id
}

// fieldSchema returns the schema of the field f of the struct type t.
func fieldSchema(t reflect.Type, f reflect.StructField, schemas object) object {
	s := schemaOf(f.Type, schemas)
	if text := descriptionOf(t, f); text != "" {
		s["description"] = text
	}
	if allowed := f.Tag.Get("enum"); allowed != "" {
		s["enum"] = strings.Split(allowed, "|")
	}
	return s
}

// schemaOf returns the schema of a type. Structs with a name are added to schemas.
func schemaOf(t reflect.Type, schemas object) object {
	switch t {
	case reflect.TypeFor[time.Time]():
		return object{"type": "string", "format": "date-time"}
	case reflect.TypeFor[point]():
		return object{"type": []string{"number", "null"}, "format": "double"}
	case reflect.TypeFor[json.RawMessage]():
		return object{}
	}
	switch t.Kind() {
	case reflect.Pointer:
		return schemaOf(t.Elem(), schemas)
	case reflect.String:
		return object{"type": "string"}
	case reflect.Bool:
		return object{"type": "boolean"}
	case reflect.Int32:
		return object{"type": "integer", "format": "int32"}
	case reflect.Int, reflect.Int64: // without a format, generators of clients choose 32 bits
		return object{"type": "integer", "format": "int64"}
	case reflect.Float64:
		return object{"type": "number", "format": "double"}
	case reflect.Slice:
		return object{"type": "array", "items": schemaOf(t.Elem(), schemas)}
	case reflect.Map:
		return object{"type": "object", "additionalProperties": schemaOf(t.Elem(), schemas)}
	}
	if _, known := schemas[t.Name()]; !known {
		schemas[t.Name()] = nil // it may contain itself
		properties, required := object{}, []string{}
		for _, f := range reflect.VisibleFields(t) {
			name := nameOf(f)
			if f.Anonymous || name == "" {
				continue
			}
			properties[name] = fieldSchema(t, f, schemas)
			if !strings.Contains(f.Tag.Get("json"), ",omit") {
				required = append(required, name)
			}
		}
		schemas[t.Name()] = object{"type": "object", "properties": properties, "required": required}
	}
	return object{"$ref": "#/components/schemas/" + t.Name()}
}

type referencePage struct {
	Operations []operationRow `json:"operations" doc:"all operations of the API, sorted by path"`
}

// operationRow is an operation in the list for people.
type operationRow struct {
	Method     string         `json:"method" doc:"HTTP method of the operation"`
	Path       string         `json:"path" doc:"path of the operation, including /api/v1; a name in braces is a parameter"`
	Action     string         `json:"action" doc:"summary of what the operation does"`
	Role       role           `json:"role" doc:"lowest role that may call the operation: viewer, operator or admin"`
	Parameters []parameterRow `json:"parameters" doc:"parameters of the operation, whether in the path, the query or the body"`
}

type parameterRow struct {
	Name string `json:"name" doc:"name of the parameter"`
	Text string `json:"text" doc:"description of the parameter, with its allowed values"`
}

func showReference(context.Context, *call, *none) (*referencePage, error) {
	p := &referencePage{Operations: []operationRow{}}
	for _, o := range operations() {
		row := operationRow{Method: o.method, Path: apiPath + o.path, Action: o.action, Role: o.needs, Parameters: []parameterRow{}}
		for _, f := range reflect.VisibleFields(o.in) {
			if name := nameOf(f); !f.Anonymous && name != "" {
				text := descriptionOf(o.in, f)
				if allowed := f.Tag.Get("enum"); allowed != "" {
					text = strings.TrimPrefix(text+"; one of "+strings.ReplaceAll(allowed, "|", ", "), "; ")
				}
				row.Parameters = append(row.Parameters, parameterRow{name, text})
			}
		}
		p.Operations = append(p.Operations, row)
	}
	slices.SortStableFunc(p.Operations, func(a, b operationRow) int { return strings.Compare(a.Path, b.Path) })
	return p, nil
}
