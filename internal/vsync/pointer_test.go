// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package vsync

import (
	"reflect"
	"sync"
	"sync/atomic"
	"testing"
)

func TestPointerIsReplacedOnlyIfItIsTheExpectedOne(t *testing.T) {
	t.Parallel()
	var p Pointer[int]
	first, second := new(1), new(1)
	if p.Load() != nil || p.CompareAndSwap(first, second) {
		t.Fatal("a new Pointer is not nil")
	}
	p.Store(first)
	if p.CompareAndSwap(second, nil) || p.Load() != first {
		t.Error("CompareAndSwap has replaced another pointer")
	}
	if !p.CompareAndSwap(first, second) || p.Swap(nil) != second || p.Load() != nil {
		t.Error("CompareAndSwap or Swap has not replaced the pointer")
	}
}

func TestPointerHasNoMethodThatImportersCompileAgain(t *testing.T) {
	t.Parallel()
	if n := reflect.TypeFor[*Pointer[int]]().NumMethod(); n != 0 {
		t.Errorf("%d methods lack OnUse", n)
	}
}

func TestConcurrentFirstCallsShareOneMap(t *testing.T) {
	t.Parallel()
	for range 200 {
		var m Map
		if _, ok := m.Load("key"); ok {
			t.Fatal("a new Map has a key")
		}
		var stored atomic.Int32
		var callers sync.WaitGroup
		for i := range 4 {
			callers.Go(func() {
				if _, loaded := m.LoadOrStore("key", i); !loaded {
					stored.Add(1)
				}
			})
		}
		callers.Wait()
		if n := stored.Load(); n != 1 {
			t.Fatalf("%d callers have stored the key, want 1", n)
		}
		if _, ok := m.Load("key"); !ok {
			t.Fatal("the stored key is missing")
		}
	}
}

func BenchmarkLoad(b *testing.B) {
	value := new(1)
	b.Run("Pointer", func(b *testing.B) {
		var p Pointer[int]
		p.Store(value)
		for b.Loop() {
			*p.Load()++
		}
	})
	b.Run("atomic.Pointer", func(b *testing.B) {
		var p atomic.Pointer[int]
		p.Store(value)
		for b.Loop() {
			*p.Load()++
		}
	})
	b.Run("Map", func(b *testing.B) {
		var m Map
		m.Store("key", value)
		for b.Loop() {
			m.Load("key")
		}
	})
	b.Run("sync.Map", func(b *testing.B) {
		var m sync.Map
		m.Store("key", value)
		for b.Loop() {
			m.Load("key")
		}
	})
}
