// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package accessops

import (
	"context"

	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/console/api"
)

type namespaceRemoval struct {
	Name string `json:"name" doc:"name of the namespace"`
	api.Confirming
}

// DeleteNamespace deletes a namespace with all that it has.
func DeleteNamespace(ctx context.Context, c *api.Call, in *namespaceRemoval) (*api.DoneWarned, error) {
	plan, err := c.Approve(ctx, &change.DeleteNamespace{Namespace: in.Name}, in.Confirming)
	if err != nil {
		return nil, err
	}
	if _, err := plan.Apply(ctx); err != nil {
		return nil, err
	}
	return &api.DoneWarned{Message: c.Say("Namespace %s was deleted.", in.Name), Location: "/namespaces", Warned: c.Translate(plan).Costs()}, nil
}
