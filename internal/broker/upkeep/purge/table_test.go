// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package purge

import (
	"maps"
	"testing"

	"github.com/goddard-mq/goddard/internal/store"
)

func FuzzDecode(f *testing.F) {
	f.Add(byTopic{"orders": {Position: 7, KeptFrom: map[int32]int64{0: 2, 3: 1}}, "deleted": {}}.encode())
	f.Add([]byte(`{"orders":null}`))
	f.Fuzz(func(t *testing.T, content []byte) {
		purges, err := decode(content)
		if err != nil {
			return
		}
		for _, purge := range purges {
			want := byTopic{"topic": purge}
			got, err := decode(want.encode())
			if err != nil || !maps.EqualFunc(got, want, samePurge) {
				t.Errorf("%v was decoded as %v: %v", want, got, err)
			}
		}
	})
}

func samePurge(a, b store.Purge) bool {
	return a.Position == b.Position && maps.Equal(a.KeptFrom, b.KeptFrom)
}
