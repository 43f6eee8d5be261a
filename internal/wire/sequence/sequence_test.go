// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package sequence

import (
	"math"
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/message"
)

func TestNumbersWrapAround(t *testing.T) {
	t.Parallel()
	for _, from := range []int32{0, 5, math.MaxInt32 - 1, math.MaxInt32} {
		to := Add(from, 3)
		if to < 0 || Distance(from, to) != 3 || Distance(to, from) != -3 {
			t.Errorf("3 after %d is %d, at the distances %d and %d", from, to, Distance(from, to), Distance(to, from))
		}
	}
}

func FuzzID(f *testing.F) {
	f.Add("7FFFFFFFFFFFFFFF0001000A0000002A")
	f.Add("7FFFFFFFFFFFFFFF0001000A8000002A")
	f.Add("order-1")
	of := func(text string) (ID, bool) { return Of(message.AppendProperty(nil, message.PropUniqueKey, text)) }
	f.Fuzz(func(t *testing.T, text string) {
		id, ok := of(text)
		if again, _ := of(string(id.Append(nil))); ok && (again != id || id.Number < 0) {
			t.Errorf("%q is read as %+v, and then as %+v", text, id, again)
		}
	})
}
