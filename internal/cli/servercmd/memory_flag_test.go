// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import "testing"

func TestMemoryFlag(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]memoryFlag{
		"512MiB": 512 << 20, "512Mi": 512 << 20, "1.5 GiB": 3 << 29, "2g": 2e9, "536870912": 512 << 20,
		"512": 0, "-1GiB": 0, "1,5GiB": 0, "lots": 0, "": 0, "9EiB": 0,
	} {
		var got memoryFlag
		if err := got.Set(text); got != want || (err != nil) != (want == 0) {
			t.Errorf("%q: got %d, %v; want %d", text, got, err, want)
		}
	}
}
