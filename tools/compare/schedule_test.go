// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package main

import (
	"fmt"
	"strings"
	"testing"
)

func TestSchedule(t *testing.T) {
	o, err := parseOptions(strings.Fields("-rates 500 -rounds 2 -paced-round 2s"))
	if err != nil {
		t.Fatal(err)
	}
	names := map[load]string{topLoads[0]: "top", topLoads[1]: "linger", {rate: 500}: "500", {rate: warmRate}: "calm"}
	var got string
	for _, turn := range schedule(o) {
		text := fmt.Sprintf("%.1s:%s:%v", o.systems[turn.system].name, names[turn.load], turn.length.Seconds())
		if !turn.measured {
			text = "(" + text + ")"
		}
		got += text + " "
	}
	want := "(G:top:4) (G:linger:4) " + strings.Repeat("(K:top:4) (K:linger:4) (K:calm:60) ", 3) + "(N:top:4) " +
		"G:500:2 K:500:2 N:500:2 G:top:10 K:top:10 N:top:10 G:linger:10 K:linger:10 " +
		"N:500:2 K:500:2 G:500:2 N:top:10 K:top:10 G:top:10 K:linger:10 G:linger:10 "
	if got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestRunThatDoesNotFitIsRefused(t *testing.T) {
	o, err := parseOptions([]string{"-round", "10000h", "-bin", t.TempDir()})
	if err == nil {
		_, err = measure(t.Context(), o)
	}
	if !strings.Contains(fmt.Sprint(err), "shorten -round") {
		t.Errorf("got %v", err)
	}
}
