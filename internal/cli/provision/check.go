// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package provision

import (
	"context"
	"errors"
	"fmt"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
	"github.com/goddard-mq/goddard/internal/admin/userrequest"
	"github.com/goddard-mq/goddard/internal/cli/definitions"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// CheckAccess asks a server whether it would make the changes of limits, quotas and users. Its refusals are definitions.Faults.
func CheckAccess(ctx context.Context, a *admin.Conn, t admin.Target, limits *LimitPlan, pruning *Pruning, users []definitions.UserChange) error {
	var faults definitions.Faults
	refuse := func(line int, what string, args ...any) {
		const remedy = ": the server refuses that to this user: ask an administrator of the cluster, or make the file match the cluster"
		faults = append(faults, definitions.Fault{Line: line, Text: "cannot " + fmt.Sprintf(what, args...) + remedy})
	}
	if len(limits.Changes())+len(pruning.quotas) > 0 {
		if listing, _ := accessadmin.Quotas(ctx, a, t); listing.ReadOnly { // After an error, the first change is the check.
			for _, c := range limits.Namespaces {
				refuse(c.Line, "change the limits of namespace %s (%s)", c.Name, c.Text)
			}
			for _, c := range limits.Quotas {
				refuse(c.Line, "change the quota of %s (%s)", c.Name, c.Text)
			}
			for _, subject := range pruning.quotas {
				refuse(0, "remove the quota of %s", subject)
			}
		}
	}
	for _, u := range users {
		err := accessadmin.CheckUserChange(ctx, a, t, u.Command)
		if refusal, ok := errors.AsType[*protocol.Error](err); ok && userrequest.IsRefusal(err) {
			faults = append(faults, definitions.Fault{Line: u.Line, Text: refusal.Remark})
		} else if err != nil {
			return fmt.Errorf("check user %s of line %d: %w", u.Name, u.Line, err)
		}
	}
	if len(faults) > 0 {
		return faults
	}
	return nil
}
