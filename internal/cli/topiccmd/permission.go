// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topiccmd

import (
	"fmt"
	"strings"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// permission is a flag for the permission of a topic: rw, r, w, or RocketMQ's number.
type permission int32

func (p *permission) Type() string { return "rw|r|w" }

func (p *permission) String() string {
	switch int32(*p) {
	case protocol.PermReadWrite:
		return "rw"
	case protocol.PermRead:
		return "r"
	case protocol.PermWrite:
		return "w"
	}
	return strings.ToLower(strings.ReplaceAll(protocol.PermText(int32(*p)), "-", ""))
}

func (p *permission) Set(text string) error {
	switch strings.ToLower(text) {
	case "rw", "wr", "6":
		*p = permission(protocol.PermReadWrite)
	case "r", "4":
		*p = permission(protocol.PermRead)
	case "w", "2":
		*p = permission(protocol.PermWrite)
	default:
		return fmt.Errorf("invalid permission %q: want rw, r or w", text)
	}
	return nil
}
