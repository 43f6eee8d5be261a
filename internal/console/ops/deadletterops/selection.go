// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package deadletterops

import (
	"context"
	"net/http"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/console/ops/messageops"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// selectedPlace returns the place in an element of a selection. If an id follows the place, the dead letter there must have
// it: after a deletion, new dead letters get the places of the old ones.
func selectedPlace(ctx context.Context, c *api.Call, group, element string) (topicadmin.Place, error) {
	text, id, named := strings.Cut(element, " ")
	place, err := messageops.ParsePlace(text)
	if err != nil || !named {
		return place, err
	}
	m, err := messageops.MessageAt(ctx, c, protocol.DeadLetterTopic(group), text)
	if err == nil && m.ID() != id {
		err = apierror.Refused(http.StatusConflict, "the dead letter at %s is not the selected one any more: reload the page", text)
	}
	return place, err
}
