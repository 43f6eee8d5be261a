// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"log/slog"
	"strings"

	"github.com/goddard-mq/goddard/internal/cluster/migration"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// checkJavaStore refuses the store of a Java broker from which something would be lost, before anything in it is changed.
func checkJavaStore(fsys vfs.FS, root string, log *slog.Logger) error {
	found := migration.CheckStore(fsys, root)
	for _, f := range found.With(migration.Warning) {
		log.Warn("not everything of the Java broker carries over", "rule", f.Rule, "what", f.Text, "steps", strings.Join(f.Steps, "; "))
	}
	return found.Refusal(migration.InPlace, nil)
}
