// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package testrun decides how many tests run at a time, and how much work the expensive tests do.
//
// Importing the package makes all real disks appear nearly empty to the servers in the test process and in its children.
package testrun

import (
	"flag"
	"os"
	"strconv"
	"testing"
)

// LongVariable is the environment variable that selects the long variants of the tests. make test-long sets it to 1.
const LongVariable = "GODDARD_LONG"

// parallelTests is more than the cores of a small machine, because most tests wait for sockets, files and timers. It does not
// grow with the cores, because each test may hold a cluster in memory.
const parallelTests = 8

// Parallelize sets how many tests of the program run at a time. Call it from TestMain, before the tests run. It changes nothing
// if the flag -parallel is given, or during fuzzing, where that flag is the number of processes.
func Parallelize() {
	if !flag.Parsed() {
		flag.Parse()
	}
	parallelize(flag.CommandLine)
}

func parallelize(flags *flag.FlagSet) {
	keep := false
	flags.Visit(func(f *flag.Flag) { keep = keep || f.Name == "test.parallel" || f.Name == "test.fuzz" })
	if keep {
		return
	}
	if err := flags.Set("test.parallel", strconv.Itoa(parallelTests)); err != nil {
		panic("testrun.Parallelize was not called from TestMain: " + err.Error())
	}
}

// Long reports whether the long variants of the tests run.
func Long() bool {
	value := os.Getenv(LongVariable)
	return value != "" && value != "0"
}

// Size returns long if the long variants of the tests run, and otherwise normal.
func Size[T any](normal, long T) T {
	if Long() {
		return long
	}
	return normal
}

// Cases returns how many random cases a test tries: long in the long variant, and otherwise normal. With the flag -short, which is
// meant for the race detector, it returns a quarter of normal, rounded up.
func Cases(normal, long int) int {
	if !Long() && testing.Short() {
		return (normal + 3) / 4
	}
	return Size(normal, long)
}
