// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package bodyview

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

const (
	maxNameBytes = 512 // of the full name of a package or message type
	listedTypes  = 20  // the number of message types that an error names

	howToCreate = "create it with 'protoc --include_imports --descriptor_set_out=FILE'"
)

// Schema holds the message types of a protobuf descriptor set.
type Schema struct {
	types *dynamicpb.Types
	names []string
}

// ParseSchema reads a FileDescriptorSet in the binary format. The caller limits its size.
func ParseSchema(descriptorSet []byte) (*Schema, error) {
	var set descriptorpb.FileDescriptorSet
	if (proto.UnmarshalOptions{RecursionLimit: maxDepth}).Unmarshal(descriptorSet, &set) != nil {
		return nil, errors.New("the file is not a descriptor set: " + howToCreate)
	}
	s := &Schema{}
	for _, file := range set.GetFile() {
		if err := s.addNames(file.GetPackage(), file.GetMessageType()); err != nil {
			return nil, err
		}
		file.Service = nil // decoding needs no services
	}
	if len(s.names) == 0 {
		return nil, errors.New("the descriptor set has no message types: " + howToCreate)
	}
	files, err := protodesc.NewFiles(&set)
	if err != nil {
		return nil, fmt.Errorf("the descriptor set is invalid or incomplete (%w): %s", err, howToCreate)
	}
	s.types = dynamicpb.NewTypes(files)
	slices.Sort(s.names)
	return s, nil
}

// addNames adds the message types of a scope, which is a package or another message type. The length of the scope's
// name is limited, because the full name of each of its members repeats that name.
func (s *Schema) addNames(scope string, messages []*descriptorpb.DescriptorProto) error {
	if len(scope) > maxNameBytes {
		return fmt.Errorf("the name %.40q... in the descriptor set has more than %d bytes", scope, maxNameBytes)
	}
	for _, m := range messages {
		name := strings.TrimPrefix(scope+"."+m.GetName(), ".")
		if !m.GetOptions().GetMapEntry() {
			s.names = append(s.names, name)
		}
		if err := s.addNames(name, m.GetNestedType()); err != nil {
			return err
		}
	}
	return nil
}

// Types returns the sorted full names of the message types.
func (s *Schema) Types() []string { return s.names }

// Decoder returns the decoder for the message type with a full name. The name may be empty if there is only one type.
func (s *Schema) Decoder(name string) (*Decoder, error) {
	if name == "" && len(s.names) == 1 {
		name = s.names[0]
	}
	message, err := s.types.FindMessageByName(protoreflect.FullName(name))
	if err == nil {
		return &Decoder{s.types, message}, nil
	}
	choice := strings.Join(s.names[:min(len(s.names), listedTypes)], ", ")
	if more := len(s.names) - listedTypes; more > 0 {
		choice += fmt.Sprintf(" and %d more", more)
	}
	if name == "" {
		return nil, fmt.Errorf("the descriptor set has several message types: choose one of %s", choice)
	}
	return nil, fmt.Errorf("the descriptor set has no message type %.100q: choose one of %s", name, choice)
}
