// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package vsync

import (
	"sync"
	"sync/atomic"
	"unsafe"
)

// OnUse marks a method of a generic type that is compiled only in the packages that call it:
//
//	func (t *Table[V]) Get[_ vsync.OnUse](name string) *V
//
// Go compiles all ordinary methods of a generic type again in each package that can reach the type, even through private
// fields. The unused type parameter makes the method a generic method, which is exempt. Callers do not name the
// parameter, because Go infers the only type that fits.
//
// Such a method cannot implement an interface. To pass it as a value, wrap the call in a function literal.
type OnUse interface{ struct{} }

// Pointer is like atomic.Pointer, and as fast. It is for structs that many packages can reach, see [OnUse].
type Pointer[T any] struct {
	_ [0]*T         // prevents a conversion to another Pointer type
	_ [0]sync.Mutex // lets go vet report a copy
	p unsafe.Pointer
}

// Load returns the pointer.
func (p *Pointer[T]) Load[_ OnUse]() *T { return (*T)(atomic.LoadPointer(&p.p)) }

// Store sets the pointer.
func (p *Pointer[T]) Store[_ OnUse](next *T) { atomic.StorePointer(&p.p, unsafe.Pointer(next)) }

// Swap sets the pointer, and returns the previous one.
func (p *Pointer[T]) Swap[_ OnUse](next *T) *T {
	return (*T)(atomic.SwapPointer(&p.p, unsafe.Pointer(next)))
}

// CompareAndSwap sets the pointer if it is old, and reports whether it was.
func (p *Pointer[T]) CompareAndSwap[_ OnUse](old, next *T) bool {
	return atomic.CompareAndSwapPointer(&p.p, unsafe.Pointer(old), unsafe.Pointer(next))
}
