// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package role

import (
	"context"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// CheckTakeover returns what the broker lacks to replace its master, or the source of its mirror. It blocks.
func (r *Role) CheckTakeover(ctx context.Context) []protocol.Lack {
	switch {
	case r.mirroring.Load():
		return r.d.Mirror.CheckTakeover(ctx)
	case r.IsMaster():
		return nil
	}
	return append(r.state.Compare(ctx, &r.slave), r.state.Lacks()...)
}
