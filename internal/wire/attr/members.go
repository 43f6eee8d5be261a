// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package attr

import (
	"fmt"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func checkDeliverTo(text string) error {
	if text != protocol.DeliverToOne && text != protocol.DeliverToAll {
		return fmt.Errorf("%s is %.40q: want one or all", protocol.AttrDeliverTo, text)
	}
	return nil
}

func checkMemberExpiry(text string) error {
	_, err := protocol.ParseMemberExpiry(text)
	return err
}
