// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package console

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
)

// TestNoInputIsAFailureOfTheServer sends names of things that do not exist, and extreme numbers, to every operation.
func TestNoInputIsAFailureOfTheServer(t *testing.T) {
	t.Parallel()
	r := startWithOrders(t)
	valid := map[string]any{"topic": "orders", "group": "billing", "broker": "broker-a", "place": "broker-a:0@0", "to": "end", "body": "m", "waitSeconds": 0, "key": "k"}
	wrong := map[string][]any{"string": {"", "a b/é", "nobody:0@0", "broker-a:99@0", "broker-a:0@99"}, "integer": {-1, 1<<31 - 1}, "array": {[]string{"nobody:0@0"}}}
	for i, o := range operations() {
		wrong["string"][0] = fmt.Sprint("nobody", i) // some operations create it
		if strings.HasSuffix(o.path, "/tail") || strings.HasPrefix(o.path, "/users") || o.path == "/account" {
			continue // a stream, and operations that only hash passwords
		}
		for _, changed := range parametersOf(o.in) {
			for _, value := range wrong[fmt.Sprint(schemaOf(changed.Type, object{})["type"])] {
				if nameOf(changed) == "waitSeconds" && value != -1 {
					continue
				}
				path, query, body := o.path, url.Values{}, object{}
				for _, f := range parametersOf(o.in) {
					name := nameOf(f)
					v, given := valid[name]
					if name == nameOf(changed) {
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
				if o.method == http.MethodDelete && (path == "/topics/orders" || path == "/groups/billing") {
					continue
				}
				if status, text := r.call(o.method, path+"?"+query.Encode(), body, nil); status >= 500 {
					t.Errorf("%s %s with %s=%v: %d %s", o.method, path, nameOf(changed), value, status, text)
				}
			}
		}
	}
}
