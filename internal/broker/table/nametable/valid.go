// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nametable

import (
	"fmt"
	"strings"

	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ValidTopic reports whether a topic of that name can exist. The rule is for existing names, such as those in files of a
// Java broker, and for LMQ topics, which RocketMQ does not check. New names are checked by protocol.CheckTopic.
func ValidTopic(name string) bool { return store.ValidTopic(name) }

// ValidGroup reports whether a consumer group of that name can exist. That requires that its retry topic can, except that an LMQ
// group may have slashes: gateways name these groups after the ids of their clients. No name may lead to a parent directory.
func ValidGroup(name string) bool {
	if protocol.IsLMQ(name) && !strings.Contains(name+"/", "/../") {
		name = strings.ReplaceAll(name, "/", "%")
	}
	return name != "" && store.ValidTopic(protocol.RetryTopic(name))
}

// CheckRetries returns an error if a valid group cannot have topics for retries and dead letters.
func CheckRetries(group string) error {
	if strings.Contains(group, "/") {
		return protocol.Errorf(protocol.InvalidParameter,
			"group %.255s can pull, but neither pop nor send messages back, because a retry topic cannot have / in its name: use a name without /", group)
	}
	return nil
}

// Names collects names for a log message: the first ten, shortened, and the total number. The zero value is empty.
type Names struct {
	first []string
	count int
}

const (
	maxNames = 10
	maxShown = 64 // bytes of a name
)

// Add adds a name.
func (n *Names) Add(name string) {
	n.count++
	if len(n.first) >= maxNames {
		return
	}
	if len(name) > maxShown {
		name = fmt.Sprintf("%s... (%d bytes)", name[:maxShown], len(name))
	}
	n.first = append(n.first, name)
}

// Len returns the number of added names.
func (n *Names) Len() int { return n.count }

// String returns the first names, quoted, and the number of others.
func (n *Names) String() string {
	if more := n.count - len(n.first); more > 0 {
		return fmt.Sprintf("%q and %d more", n.first, more)
	}
	return fmt.Sprintf("%q", n.first)
}
