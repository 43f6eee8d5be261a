// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package main

import (
	"io"
	"testing"
	"testing/synctest"
	"time"
)

func TestDelaysOverlap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const delay = 5 * time.Millisecond
		source, sender := io.Pipe()
		receiver, destination := io.Pipe()
		go copyLate(destination, source, delay)
		began := time.Now()
		for _, text := range []string{"one ", "two ", "three"} {
			_, _ = io.WriteString(sender, text)
		}
		_ = sender.Close()
		got, err := io.ReadAll(receiver)
		if took := time.Since(began); string(got) != "one two three" || took != delay || err != nil {
			t.Errorf("%q after %v, error %v", got, took, err)
		}
	})
}
