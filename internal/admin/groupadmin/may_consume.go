// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupadmin

import (
	"context"
	"errors"
	"regexp"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// accessRemark matches the refusals of access control, of Goddard and RocketMQ. NO_PERMISSION is also the code for a topic or a broker
// that is closed for a while.
var accessRemark = regexp.MustCompile(`(?i)has no permission to access|username cannot be null|check signature failed|User:\S+ is (not found|disabled)|No accessKey is configured|No acl config for`)

// MayConsume returns the refusal if the access control of all masters in a route refuses to let the caller consume a topic in a group.
// It returns the refusal of a mirror, too. It changes nothing. Other failures are no error.
func MayConsume(ctx context.Context, a *admin.Conn, route *protocol.TopicRouteData, topic, group string) (refusal error) {
	for _, b := range route.BrokerDatas {
		if b.Master() == "" {
			continue
		}
		_, refusal = a.Ask(ctx, b.Master(), &remoting.Command{
			Code: protocol.PollingInfo, Header: header.Of(&protocol.PollingInfoHeader{ConsumerGroup: group, Topic: topic}),
		})
		if e, ok := errors.AsType[*protocol.Error](refusal); !ok || !accessRemark.MatchString(e.Remark) && !strings.HasPrefix(e.Remark, protocol.MirrorReadOnly) {
			return nil
		}
	}
	return refusal
}
