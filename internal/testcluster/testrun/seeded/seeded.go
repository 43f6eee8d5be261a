// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package seeded gives the property tests of a package that imports it a fixed seed, so that a commit passes or fails on every run alike.
// The long variants of the tests, the flag -rapid.seed and the variable RAPID_SEED try other cases.
package seeded

import (
	"flag"
	"os"

	_ "pgregory.net/rapid" // defines the flag

	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

func init() {
	if testrun.Long() || os.Getenv("RAPID_SEED") != "" {
		return
	}
	if err := flag.Set("rapid.seed", "1"); err != nil {
		panic("set the seed of property tests: " + err.Error())
	}
}
