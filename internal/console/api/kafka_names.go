// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package api

import (
	"net/http"
	"reflect"
	"slices"

	"github.com/goddard-mq/goddard/internal/wire/kafkaname"
)

// AcceptKafkaNames gives the stored spelling to the topics and groups that the parameters "in" name with dots, as Kafka's
// clients do. A name that exists with a real dot, as in the data of a Java broker, stays as it is.
func (c *Call) AcceptKafkaNames(o *Operation, in any) {
	creates := o.Method == http.MethodPost && (o.Path == "/topics" || o.Path == "/groups")
	parameters := reflect.ValueOf(in).Elem()
	for _, f := range o.Parameters() {
		if f.Type.Kind() != reflect.String {
			continue
		}
		field := parameters.FieldByIndex(f.Index)
		key, name := f.Name, field.String()
		isGroup := key == "laneOf" || (key == "group" && o.Section() != "transactions") // Kafka has no producer groups.
		switch {
		case key == "resource":
			field.SetString(kafkaname.TypedResource(name))
		case key == "topic", isGroup, key == "name" && creates:
			if stored := kafkaname.Typed(name); stored != name && c.Snap.Groups[name] == nil && !slices.Contains(c.Snap.Topics, name) {
				field.SetString(stored)
			}
		}
	}
}
