// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"context"
	"strings"

	"github.com/goddard-mq/goddard/internal/cluster/migration"
)

// checkJavaStore refuses the store of a Java broker from which something would be lost, before anything in it is changed.
func (b *Broker) checkJavaStore(_ context.Context, d *Deps) error {
	found := migration.CheckStore(d.FS, b.cfg.Load().Store.Root)
	for _, f := range found.With(migration.Warning) {
		b.log.Warn("not everything of the Java broker carries over", "rule", f.Rule, "what", f.Text, "steps", strings.Join(f.Steps, "; "))
	}
	return found.Refusal(migration.InPlace, nil)
}
