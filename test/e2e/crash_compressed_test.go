// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"path/filepath"
	"slices"

	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

// killRow is a configuration of a server that a test kills.
type killRow struct {
	name string
	set  []string
}

const compressAtOnce = "compressLogAfter=0"

// compressed returns the row with settings that compress each full log file soon.
func (r killRow) compressed() killRow {
	return killRow{r.name + ", compressed", slices.Concat(r.set, []string{compressAtOnce, "cleanResourceInterval=100"})}
}

// withCompressed returns the rows, and in a long run also a compressed form of the last one.
func withCompressed(rows []killRow) []killRow {
	if testrun.Long() {
		return append(rows, rows[len(rows)-1].compressed())
	}
	return rows
}

// checkCompressed fails a row that compresses if the server has no compressed file, because that would prove nothing.
func (s *server) checkCompressed(row killRow) {
	s.t.Helper()
	if !slices.Contains(row.set, compressAtOnce) {
		return
	}
	testrun.Eventually(s.t, "a compressed log file", func() bool {
		files, _ := filepath.Glob(filepath.Join(s.data, "store", "commitlog", "*.compressed"))
		return len(files) > 0
	})
}
