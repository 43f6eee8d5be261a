// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package archive

import (
	"context"
	"io"
)

// abandoning is a Bucket whose methods return when their context ends, although those of the inner one may not. A system call blocks for as
// long as the server of a network file system is away, and a broker must be able to stop, or to give up its role, meanwhile.
type abandoning struct{ inner Bucket }

// unlessDone returns the result of call, or the error of ctx if that ends first. call goes on in that case.
func unlessDone(ctx context.Context, call func() error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	result := make(chan error, 1)
	go func() { result <- call() }()
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Put may still read data after ctx has ended. The inner bucket does not store the object then.
func (b abandoning) Put(ctx context.Context, name string, data []byte) error {
	return unlessDone(ctx, func() error { return b.inner.Put(ctx, name, data) })
}

func (b abandoning) Delete(ctx context.Context, name string) error {
	return unlessDone(ctx, func() error { return b.inner.Delete(ctx, name) })
}

func (b abandoning) List(ctx context.Context, dir string, use func(name string, size int64) error) error {
	var all []Ref
	err := unlessDone(ctx, func() error {
		return b.inner.List(ctx, dir, func(name string, size int64) error {
			all = append(all, Ref{name, size})
			return nil
		})
	})
	for i := 0; err == nil && i < len(all); i++ {
		err = use(all[i].Name, all[i].Size)
	}
	return err
}

// copyBytes is the size of the parts in which an object is read.
const copyBytes = 256 << 10

func (b abandoning) Get(ctx context.Context, name string, offset, size int64) (io.ReadCloser, error) {
	r, w := io.Pipe()
	stop := context.AfterFunc(ctx, func() { _ = w.CloseWithError(ctx.Err()) })
	if err := unlessDone(ctx, func() error {
		body, err := b.inner.Get(ctx, name, offset, size)
		if err != nil {
			return err
		}
		go func() {
			part := int64(copyBytes)
			if size > 0 {
				part = min(part, size)
			}
			_, err := io.CopyBuffer(w, body, make([]byte, part))
			_, _ = w.CloseWithError(err), body.Close()
		}()
		return nil
	}); err != nil {
		stop()
		_ = r.Close()
		return nil, err
	}
	return download{r, func() { stop() }}, nil
}
