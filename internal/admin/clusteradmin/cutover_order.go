// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusteradmin

import (
	"context"
	"fmt"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// checkOrderedRoutes returns an error if only one site puts the entries of ORDER_TOPIC_CONFIG into its routes. Producers would choose the
// queue of a key from another list, so later messages could overtake earlier ones. A mirror copies the entries, but not the configuration
// files of name servers. Name servers that do not respond are left out: the other steps decide whether the cut-over needs them.
func (c *Cutover) checkOrderedRoutes(ctx context.Context) error {
	const key = "orderMessageEnable"
	if entries, err := topicadmin.OrderEntries(ctx, c.Source); err == nil && len(entries) == 0 {
		return nil
	}
	valueAt := func(a *admin.Conn, addr string) string {
		values, err := a.SettingsAt(ctx, admin.SettingsServer{Addr: addr, Get: protocol.GetNameServerConfig})
		if err != nil {
			c.reportf("warning: %s of the name server %s is not compared: %v", key, addr, err)
		}
		return values[key]
	}
	source := ""
	for i := 0; source == "" && i < len(c.ClientNameServers); i++ {
		source = valueAt(c.Source, c.ClientNameServers[i])
	}
	for _, addr := range c.Mirror.responding {
		value := valueAt(c.Mirror.conn, addr)
		if source == "" || value == "" || value == source {
			continue
		}
		text := fmt.Sprintf("%s, so the keys of the topics in ORDER_TOPIC_CONFIG can move to other queues. Set the same value at all name servers",
			config.Difference{Key: key, Source: source, Copy: value})
		if err := refuseLacks("the name server "+addr, []protocol.Lack{{Kind: protocol.LackSettings, Text: text}}, c.Accepted); err != nil {
			return err
		}
		c.reportf("warning: the name server %s: %s", addr, text)
	}
	return nil
}
