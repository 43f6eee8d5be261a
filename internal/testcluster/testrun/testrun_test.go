// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package testrun

import (
	"flag"
	"testing"
)

func TestParallelize(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name        string
		args        []string
		cores, want int
	}{
		{"few cores", nil, 2, 8},
		{"many cores", nil, 16, 8},
		{"the flag is given", []string{"-test.parallel=1"}, 2, 1},
		{"the flag is given with its default", []string{"-test.parallel=2"}, 2, 2},
		{"fuzzing", []string{"-test.fuzz=FuzzFrame"}, 2, 2},
	} {
		flags := flag.NewFlagSet("test", flag.ContinueOnError)
		got := flags.Int("test.parallel", c.cores, "")
		flags.String("test.fuzz", "", "")
		if err := flags.Parse(c.args); err != nil {
			t.Fatal(err)
		}
		if parallelize(flags); *got != c.want {
			t.Errorf("%s: %d tests at a time, want %d", c.name, *got, c.want)
		}
	}
}

func TestSize(t *testing.T) {
	for value, want := range map[string]int{"": 3, "0": 3, "1": 100} {
		t.Setenv(LongVariable, value)
		if got := Size(3, 100); got != want {
			t.Errorf("with %s=%q the size is %d, want %d", LongVariable, value, got, want)
		}
	}
}
