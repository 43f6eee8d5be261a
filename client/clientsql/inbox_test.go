// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clientsql

import (
	"database/sql"
	"strings"
	"testing"
)

// The tests with databases are in test/interop/databases, whose module has the drivers.
func TestInvalidConfig(t *testing.T) {
	t.Parallel()
	db := new(sql.DB)
	for want, cfg := range map[string]Config{
		"DB is nil":        {Dialect: SQLite, Consumer: "c"},
		"set Dialect":      {DB: db, Consumer: "c"},
		"set Key":          {DB: db, Dialect: SQLite, Consumer: "c"},
		"has 0 bytes":      {DB: db, Dialect: SQLite},
		"has 256 bytes":    {DB: db, Dialect: SQLite, Consumer: strings.Repeat("c", 256)},
		`Table is "a; --"`: {DB: db, Dialect: SQLite, Consumer: "c", Table: "a; --"},
	} {
		if _, err := New(cfg); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
