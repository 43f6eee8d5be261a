// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

import (
	"maps"
	"testing"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
)

// pathsToResources returns, for each resource that a message can contain, the fields that lead to it.
func pathsToResources(d protoreflect.MessageDescriptor) (paths [][]protoreflect.FieldDescriptor) {
	for i := range d.Fields().Len() {
		f := d.Fields().Get(i)
		switch {
		case f.Message() == nil || f.IsMap():
		case f.Message().Name() == "Resource":
			paths = append(paths, []protoreflect.FieldDescriptor{f})
		default:
			for _, rest := range pathsToResources(f.Message()) {
				paths = append(paths, append([]protoreflect.FieldDescriptor{f}, rest...))
			}
		}
	}
	return paths
}

// A resource that eachResource misses would reach the brokers without its namespace.
func TestEachResourceFindsAllOfTheProtocol(t *testing.T) {
	t.Parallel()
	checked := 0
	for i := range methods().Len() {
		method := methods().Get(i)
		for _, d := range []protoreflect.MessageDescriptor{method.Input(), method.Output()} {
			kind, err := protoregistry.GlobalTypes.FindMessageByName(d.FullName())
			if err != nil {
				t.Fatal(err)
			}
			for _, path := range pathsToResources(d) {
				root := kind.New()
				part := root
				for _, f := range path {
					if f.IsList() {
						part = part.Mutable(f).List().AppendMutable().Message()
					} else {
						part = part.Mutable(f).Message()
					}
				}
				last := path[len(path)-1]
				want := map[*pb.Resource]resourceKind{part.Interface().(*pb.Resource): topicResource}
				if last.Name() == "group" {
					want[part.Interface().(*pb.Resource)] = groupResource
				}
				got := map[*pb.Resource]resourceKind{}
				eachResource(root.Interface(), func(r **pb.Resource, kind resourceKind) { got[*r] = kind })
				if !maps.Equal(got, want) {
					t.Errorf("%s: eachResource misses %s", d.Name(), last.FullName())
				}
				checked++
			}
		}
	}
	if checked < 30 {
		t.Errorf("only %d resources were checked", checked)
	}
}
