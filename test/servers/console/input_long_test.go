// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package console_test

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/ops"
)

// TestNoInputIsAFailureOfTheServer sends names of things that do not exist, and extreme numbers, to every operation.
func TestNoInputIsAFailureOfTheServer(t *testing.T) {
	t.Parallel()
	r := startWithOrders(t)
	valid := map[string]any{"topic": "orders", "group": "billing", "broker": "broker-a", "place": "broker-a:0@0", "to": "end", "body": "m", "waitSeconds": 0, "key": "k"}
	wrong := map[string][]any{"string": {"", "a b/é", "nobody:0@0", "broker-a:99@0", "broker-a:0@99"}, "integer": {-1, 1<<31 - 1}, "array": {[]string{"nobody:0@0"}}}
	for i, o := range ops.Operations() {
		wrong["string"][0] = fmt.Sprint("nobody", i) // some operations create it
		if strings.HasSuffix(o.Path, "/tail") || strings.HasPrefix(o.Path, "/users") || o.Path == "/account" {
			continue // a stream, and operations that only hash passwords
		}
		for _, changed := range api.ParametersOf(o.In) {
			for _, value := range wrong[fmt.Sprint(ops.SchemaOf(changed.Type, ops.Object{})["type"])] {
				if api.NameOf(changed) == "waitSeconds" && value != -1 {
					continue
				}
				path, query, body := o.Path, url.Values{}, ops.Object{}
				for _, f := range api.ParametersOf(o.In) {
					name := api.NameOf(f)
					v, given := valid[name]
					if name == api.NameOf(changed) {
						v, given = value, true
					}
					switch inPath := "{" + name + "}"; {
					case strings.Contains(path, inPath):
						path = strings.Replace(path, inPath, url.PathEscape(fmt.Sprint(v)), 1)
					case given:
						body[name] = v
						query.Set(name, fmt.Sprint(v))
					}
				}
				if o.Method == http.MethodDelete && (path == "/topics/orders" || path == "/groups/billing") {
					continue
				}
				if status, text := r.call(o.Method, withQuery(o, path, query), body, nil); status >= 500 {
					t.Errorf("%s %s with %s=%v: %d %s", o.Method, path, api.NameOf(changed), value, status, text)
				}
			}
		}
	}
}
