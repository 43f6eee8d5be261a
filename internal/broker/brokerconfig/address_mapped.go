// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// A Java broker registers brokerIP1 and listenPort as soon as a request changes them, and stays on its port. Test containers use that to
// announce a forwarded port. Here such requests change mappedHost and mappedPort, so that servers and the next start are not affected.

package brokerconfig

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/goddard-mq/goddard/internal/config"
)

// MappedKeys has the settings that requests change instead of the settings that they name.
var MappedKeys = map[string]string{"brokerIP1": "mappedHost", "listenPort": "mappedPort"}

// ChangesMappedAddress reports whether changed settings include the address for clients.
func ChangesMappedAddress(keys []string) bool {
	return slices.Contains(keys, "mappedHost") || slices.Contains(keys, "mappedPort")
}

// AsMapped returns the change that a request makes with a property. The broker's own host or port removes the mapping.
func (c *IdentityConfig) AsMapped(p config.Property) config.Property {
	key, found := MappedKeys[p.Key]
	if !found || slices.Contains(c.BlackList, p.Key) {
		return p
	}
	switch value := strings.TrimSpace(p.Value); {
	case key == "mappedHost" && value == c.IP:
		p.Value = ""
	case key == "mappedPort" && value == strconv.Itoa(int(c.Port)):
		p.Value = "0"
	}
	p.Key = key
	return p
}

// ForClients returns the identity with the host and port that clients connect to.
func (c IdentityConfig) ForClients() IdentityConfig {
	c.IP, c.Port = cmp.Or(c.MappedHost, c.IP), cmp.Or(c.MappedPort, c.Port)
	return c
}

// ClientAddr returns the host:port that clients connect to.
func (c *IdentityConfig) ClientAddr() string {
	mapped := c.ForClients()
	return mapped.Addr()
}
