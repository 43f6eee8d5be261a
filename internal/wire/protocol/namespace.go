// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import "strings"

// Namespaces exist only in the client, which puts them before names: "ns%topic", "%RETRY%ns%group". The broker treats the
// result as a plain name (RocketMQ: NamespaceUtil).

// namespaceSeparator separates namespace and name.
const namespaceSeparator = "%"

// WrapNamespace adds a namespace to a name. It returns system names, and names that have the namespace, unchanged.
func WrapNamespace(namespace, name string) string {
	if namespace == "" || name == "" || IsSystemName(name) {
		return name
	}
	prefix, bare := splitPrefix(name)
	if strings.HasPrefix(bare, namespace+namespaceSeparator) {
		return name
	}
	return prefix + namespace + namespaceSeparator + bare
}

// WithoutNamespace removes the namespace from a name, whatever it is.
func WithoutNamespace(name string) string {
	if name == "" || IsSystemName(name) {
		return name
	}
	prefix, bare := splitPrefix(name)
	if i := strings.Index(bare, namespaceSeparator); i > 0 {
		bare = bare[i+1:]
	}
	return prefix + bare
}

// WithoutGivenNamespace removes the given namespace from a name, but no other.
func WithoutGivenNamespace(namespace, name string) string {
	if namespace == "" {
		return name
	}
	prefix, bare := splitPrefix(name)
	return prefix + strings.TrimPrefix(bare, namespace+namespaceSeparator)
}

// NamespaceOf returns the namespace of a name, "" if it has none.
func NamespaceOf(name string) string {
	if IsSystemName(name) {
		return ""
	}
	_, bare := splitPrefix(name)
	if i := strings.Index(bare, namespaceSeparator); i > 0 {
		return bare[:i]
	}
	return ""
}

// IsSystemName reports whether name is a system topic or group. These have no namespace.
func IsSystemName(name string) bool { return IsSystemTopic(name) || IsSystemGroup(name) }

func splitPrefix(name string) (prefix, bare string) {
	for _, p := range [...]string{RetryPrefix, DeadLetterPrefix} {
		if strings.HasPrefix(name, p) {
			return p, name[len(p):]
		}
	}
	return "", name
}

// FieldCopyOf is the header field of a send in which a tool names the topic from which it copies the message. Without
// the field, a copy counts as one from the topic to which it is sent. Goddard only.
const FieldCopyOf = "goddardCopyOf"

// UnknownSource is the value of FieldCopyOf for a copy that may come from any topic. It is in no valid namespace.
const UnknownSource = "?%?"
