// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package accessops

import (
	"context"
	"net/http"

	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
)

type namespaceRemoval struct {
	Name string `json:"name" doc:"name of the namespace"`
	api.Confirming
}

// DeleteNamespace deletes a namespace with all that it has.
func DeleteNamespace(ctx context.Context, c *api.Call, in *namespaceRemoval) (*api.DoneWarned, error) {
	if own := c.User.Namespace; own != "" { // Such a user has the role admin only in its namespace, whose limits it must not remove.
		return nil, apierror.Refused(http.StatusForbidden, "user %s is confined to the namespace %s", c.User.Name, own)
	}
	plan, err := c.Approve(ctx, &change.DeleteNamespace{Namespace: in.Name}, in.Confirming)
	if err != nil {
		return nil, err
	}
	if _, err := plan.Apply(ctx); err != nil {
		return nil, err
	}
	return &api.DoneWarned{Message: c.Say("Namespace %s was deleted.", in.Name), Location: "/namespaces", Warned: c.Translate(plan).Costs()}, nil
}
