// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mqadmin

import (
	"fmt"

	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func setConsumeMode(c *call) error {
	t, err := c.target()
	if err != nil {
		return err
	}
	mode := protocol.MessageRequestMode{Topic: c.values["t"], ConsumerGroup: c.values["g"], Mode: c.values["m"]}
	if mode.Mode != protocol.ModePull && mode.Mode != protocol.ModePop {
		return usageError(fmt.Sprintf("-m %s: want PULL or POP", mode.Mode))
	}
	if err := c.numbers(map[string]*int32{"q": &mode.PopShareQueueNum}); err != nil {
		return err
	}
	brokers, err := groupadmin.SetRequestMode(c.ctx, c.admin, t, mode)
	for _, b := range brokers {
		c.printf("set consume mode to %s success.\n", b.Addr)
	}
	if err != nil {
		return err
	}
	c.printf("topic[%s] group[%s] consume mode[%s] popShareQueueNum[%d]\n",
		mode.Topic, mode.ConsumerGroup, mode.Mode, mode.PopShareQueueNum)
	return nil
}
