// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package table_test

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"

	"pgregory.net/rapid"

	"github.com/goddard-mq/goddard/internal/broker/table/nametable"
	_ "github.com/goddard-mq/goddard/internal/testcluster/testrun/seeded"
)

// Random operations against a plain map.
func TestTableIsAMap(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		table, model := nametable.New[int](), map[string]*int{}
		name := rapid.SampledFrom([]string{"", "a", "b", "%RETRY%a", "é", "topic@group"})
		t.Repeat(map[string]func(*rapid.T){
			"put": func(t *rapid.T) {
				n, v := name.Draw(t, "name"), new(int)
				if before := table.Put(n, v); before != model[n] {
					t.Fatalf("Put(%q) replaced %p, want %p", n, before, model[n])
				}
				model[n] = v
			},
			"get or put": func(t *rapid.T) {
				n, v := name.Draw(t, "name"), new(int)
				got, made := table.GetOrPut(n, func() *int { return v })
				if made != (model[n] == nil) {
					t.Fatalf("GetOrPut(%q) made: %v", n, made)
				}
				if made {
					model[n] = v
				}
				if got != model[n] {
					t.Fatalf("GetOrPut(%q) gives another value", n)
				}
			},
			"delete": func(t *rapid.T) {
				n := name.Draw(t, "name")
				if before := table.Delete(n); before != model[n] {
					t.Fatalf("Delete(%q) removed %p, want %p", n, before, model[n])
				}
				delete(model, n)
			},
			"": func(t *rapid.T) {
				if table.Len() != len(model) {
					t.Fatalf("%d names, want %d", table.Len(), len(model))
				}
				seen := map[string]*int{}
				table.Each(func(n string, v *int) bool {
					seen[n] = v
					return true
				})
				for n, v := range model {
					if table.Get(n) != v || table.GetBytes([]byte(n)) != v || seen[n] != v {
						t.Fatalf("%q has another value", n)
					}
				}
				if len(seen) != len(model) {
					t.Fatalf("Each met %d names, want %d", len(seen), len(model))
				}
				var sorted []*int
				for _, n := range slices.Sorted(maps.Keys(model)) {
					sorted = append(sorted, model[n])
				}
				if !slices.Equal(table.Sorted(), sorted) {
					t.Fatal("Sorted returns other values")
				}
				limit := rapid.IntRange(1, 4).Draw(t, "limit")
				at := 0 // number of names that are not behind after
				after := rapid.SampledFrom([]string{"", "a", "b", "z"}).Draw(t, "after")
				for n := range model {
					if n <= after {
						at++
					}
				}
				values, more := table.After(after, limit)
				if !slices.Equal(values, sorted[at:min(at+limit, len(sorted))]) || more != (at+limit < len(sorted)) {
					t.Fatalf("After(%q, %d) returns %v, %v, the table has %v", after, limit, values, more, sorted)
				}
			},
		})
	})
}

func TestLookUpsTakeNoMemory(t *testing.T) {
	table := nametable.New[int]()
	table.Put("Orders", new(int))
	text, name := "Orders", []byte("Orders")
	if n := testing.AllocsPerRun(100, func() {
		if table.Get(text) == nil || table.GetBytes(name) == nil {
			t.Fatal("lost")
		}
	}); n != 0 {
		t.Fatalf("%v allocations", n)
	}
}

func TestGetOrPutMakesOnce(t *testing.T) {
	t.Parallel()
	table := nametable.New[int]()
	var wg sync.WaitGroup
	var mu sync.Mutex
	made := map[string]int{}
	for range 8 {
		wg.Go(func() {
			for i := range 500 {
				name := fmt.Sprint(i)
				table.GetOrPut(name, func() *int {
					mu.Lock()
					defer mu.Unlock()
					made[name]++
					return new(int)
				})
				table.Each(func(string, *int) bool { return false })
			}
		})
	}
	wg.Wait()
	if table.Len() != 500 || len(made) != 500 {
		t.Fatalf("%d names, made %d", table.Len(), len(made))
	}
	for name, n := range made {
		if n != 1 {
			t.Fatalf("%s was made %d times", name, n)
		}
	}
}

func BenchmarkFill(b *testing.B) {
	for range b.N {
		table := nametable.New[int]()
		for i := range 20_000 {
			table.Put(fmt.Sprint("topic-", i), new(int))
		}
	}
}

func BenchmarkGetBytes(b *testing.B) {
	table := nametable.New[int]()
	for i := range 20_000 {
		table.Put(fmt.Sprint("topic-", i), new(int))
	}
	name := []byte("topic-777")
	for b.Loop() {
		if table.GetBytes(name) == nil {
			b.Fatal("lost")
		}
	}
}
