// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package ops

import (
	"encoding/json"
	"net/http"
	"reflect"
	"strings"
	"time"
	"unicode"

	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/console/display"
	"github.com/goddard-mq/goddard/internal/console/ops/messageops"
)

// Object is a JSON object.
type Object map[string]any

// Document returns the OpenAPI document of the operations. It is derived from their types.
func Document(ops []*api.Operation) Object {
	schemas := Object{}
	paths := map[string]Object{}
	for _, o := range ops {
		if paths[o.Path] == nil {
			paths[o.Path] = Object{}
		}
		paths[o.Path][strings.ToLower(o.Method)] = Describe(o, schemas)
	}
	SchemaOf(reflect.TypeFor[apierror.Failure](), schemas)
	return Object{
		"openapi": "3.1.0",
		"info": Object{
			"title": "Goddard", "version": "1",
			"description": "Administration of a cluster, and sending and receiving messages over HTTP. Times are in RFC 3339; requests can also have " +
				"forms such as 2026-01-31 8:00, @SECONDS and 10m. Requests apply to the first " +
				"cluster, or to the one in the parameter cluster. If only some brokers have responded, the header Goddard-Warning says so.",
		},
		"security": []Object{{"password": []string{}}, {"token": []string{}}},
		"paths":    paths,
		"components": Object{
			"schemas": schemas,
			"securitySchemes": Object{
				"password": Object{"type": "http", "scheme": "basic", "description": "name and password of a user of the console"},
				"token":    Object{"type": "http", "scheme": "bearer", "description": "JWT of the provider of single sign-on"},
			},
		},
	}
}

// Describe returns the operation object.
func Describe(o *api.Operation, schemas Object) Object {
	parameters := []Object{{"name": "cluster", "in": "query", "description": "name of the cluster; default: the first one", "schema": Object{"type": "string"}}}
	if o.TakesNamespace() {
		parameters = append(parameters, Object{
			"name":        "namespace",
			"in":          "query",
			"description": "namespace of all topics and groups in the request; lists then show only that namespace; default: none",
			"schema":      Object{"type": "string"},
		})
	}
	body, required := Object{}, []string{}
	for _, f := range reflect.VisibleFields(o.In) {
		name := api.NameOf(f)
		if f.Anonymous || name == "" {
			continue
		}
		inPath, need := strings.Contains(o.Path, "{"+name+"}"), f.Tag.Get("need") != ""
		if !inPath && o.Method != http.MethodGet && o.Method != http.MethodDelete {
			body[name] = fieldSchema(o.In, f, schemas)
			if need {
				required = append(required, name)
			}
			continue
		}
		where := "query"
		if inPath {
			where = "path"
		}
		parameters = append(parameters, Object{"name": name, "in": where, "required": inPath || need, "description": descriptionOf(o.In, f), "schema": fieldSchema(o.In, f, schemas)})
	}
	content := Object{"application/json": Object{"schema": SchemaOf(o.Out, schemas)}}
	switch o.Out {
	case reflect.TypeFor[api.Download]():
		content = Object{}
		for _, media := range o.Media {
			content[media] = Object{}
		}
	case reflect.TypeFor[messageops.Tail]():
		content = Object{"text/event-stream": Object{}}
	}
	failed := Object{"description": "the request failed", "content": Object{"application/json": Object{"schema": Object{"$ref": "#/components/schemas/failure"}}}}
	responses := Object{"200": Object{"description": "success", "content": content}, "default": failed}
	if o.In.Implements(reflect.TypeFor[api.Confirmable]()) && o.Changes() {
		refusal := Object{"application/json": Object{"schema": SchemaOf(reflect.TypeFor[api.Unconfirmed](), schemas)}}
		responses["409"] = Object{"description": "nothing was changed; with a plan, the change needs a confirmation", "content": refusal}
	}
	d := Object{
		"summary": o.Action, "description": "Needs the role " + string(o.Needs) + ".", "operationId": id(o), "parameters": parameters,
		"responses": responses,
	}
	if len(body) > 0 {
		schema := Object{"type": "object", "properties": body, "additionalProperties": false}
		if len(required) > 0 {
			schema["required"] = required
		}
		d["requestBody"] = Object{"required": true, "content": Object{"application/json": Object{"schema": schema}}}
	}
	return d
}

// id returns a unique name such as getTopicsTopic.
func id(o *api.Operation) string {
	id := strings.ToLower(o.Method)
	for part := range strings.FieldsFuncSeq(o.Path, func(r rune) bool { return r == '/' || r == '{' || r == '}' || r == '-' }) {
		id += strings.ToUpper(part[:1]) + part[1:]
	}
	return id
}

// fieldSchema returns the schema of the field f of the struct type t.
func fieldSchema(t reflect.Type, f reflect.StructField, schemas Object) Object {
	s := SchemaOf(f.Type, schemas)
	if text := descriptionOf(t, f); text != "" {
		s["description"] = text
	}
	if allowed := f.Tag.Get("enum"); allowed != "" {
		s["enum"] = strings.Split(allowed, "|")
	}
	return s
}

// SchemaOf returns the schema of a type. Structs with a name are added to schemas.
func SchemaOf(t reflect.Type, schemas Object) Object {
	switch t {
	case reflect.TypeFor[time.Time]():
		return Object{"type": "string", "format": "date-time"}
	case reflect.TypeFor[display.Point]():
		return Object{"type": []string{"number", "null"}, "format": "double"}
	case reflect.TypeFor[json.RawMessage]():
		return Object{}
	}
	switch t.Kind() {
	case reflect.Pointer:
		return SchemaOf(t.Elem(), schemas)
	case reflect.String:
		return Object{"type": "string"}
	case reflect.Bool:
		return Object{"type": "boolean"}
	case reflect.Int32:
		return Object{"type": "integer", "format": "int32"}
	case reflect.Int, reflect.Int64: // without a format, generators of clients choose 32 bits
		return Object{"type": "integer", "format": "int64"}
	case reflect.Float64:
		return Object{"type": "number", "format": "double"}
	case reflect.Slice:
		return Object{"type": "array", "items": SchemaOf(t.Elem(), schemas)}
	case reflect.Map:
		return Object{"type": "object", "additionalProperties": SchemaOf(t.Elem(), schemas)}
	}
	schema := schemaName(t)
	if _, known := schemas[schema]; !known {
		schemas[schema] = nil // it may contain itself
		properties, required := Object{}, []string{}
		for _, f := range reflect.VisibleFields(t) {
			name := api.NameOf(f)
			if f.Anonymous || name == "" {
				continue
			}
			properties[name] = fieldSchema(t, f, schemas)
			if !strings.Contains(f.Tag.Get("json"), ",omit") {
				required = append(required, name)
			}
		}
		schemas[schema] = Object{"type": "object", "properties": properties, "required": required}
	}
	return Object{"$ref": "#/components/schemas/" + schema}
}

// schemaName returns the name of a type's schema. Generated clients depend on these names. Those of the console's own
// types begin with a small letter, whether or not the type is exported.
func schemaName(t reflect.Type) string {
	name := t.Name()
	if !strings.Contains(t.PkgPath(), "/internal/console/") {
		return name
	}
	capitals := len(name) - len(strings.TrimLeftFunc(name, unicode.IsUpper))
	firstWord := max(capitals-1, 1) // CPUUse becomes CPUUse.
	return strings.ToLower(name[:firstWord]) + name[firstWord:]
}
