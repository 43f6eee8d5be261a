// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package archive

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"
)

// Archive reads and writes the objects in a bucket. Its methods may be called concurrently, and block.
type Archive struct {
	// Now returns the time of day by which backups and their locks are dated. It may be replaced before the first use.
	Now func() time.Time

	bucket Bucket
	url    string
}

// New returns the archive in a bucket. url names it in errors.
func New(b Bucket, url string) *Archive { return &Archive{time.Now, b, url} }

// Bucket returns the bucket of the archive.
func (a *Archive) Bucket() Bucket { return a.bucket }

// String returns the URL of the archive.
func (a *Archive) String() string { return a.url }

// DamageError is returned for an object that is missing or does not have the content that was written. See also ErrRefused.
type DamageError struct {
	Archive, Name string
	Err           error
}

func (e *DamageError) Error() string {
	if errors.Is(e.Err, ErrMissing) {
		return fmt.Sprintf("object %s is missing in %s", e.Name, e.Archive)
	}
	return fmt.Sprintf("object %s in %s is damaged: %v", e.Name, e.Archive, e.Err)
}

func (e *DamageError) Unwrap() error { return e.Err }

// Damaged returns the error for an object whose content is wrong.
func (a *Archive) Damaged(name string, cause error) error { return &DamageError{a.url, name, cause} }

// markerName is the only object whose name has no hash. Its content is always the same.
const markerName = "goddard-archive"

// ErrNoArchive is wrapped by the error of Check if nothing was ever stored at the place.
var ErrNoArchive = errors.New("there is no archive")

// Check returns an error unless the place is an archive that this binary understands.
func (a *Archive) Check(ctx context.Context) error {
	data, err := a.get(ctx, markerName, 0, 4096)
	if errors.Is(err, ErrMissing) {
		return fmt.Errorf("%w at %s", ErrNoArchive, a.url)
	}
	if err != nil {
		return err
	}
	switch _, err := decodeObject(data, Marker); {
	case errors.Is(err, errNewer):
		return fmt.Errorf("archive %s: %w", a.url, err)
	case err != nil:
		return a.Damaged(markerName, fmt.Errorf("%w. If this is the archive, replace the object by that of any other archive", err))
	}
	return nil
}

// Create is like Check, but makes the place an archive if it is none.
func (a *Archive) Create(ctx context.Context) error {
	if err := a.Check(ctx); !errors.Is(err, ErrNoArchive) {
		return err
	}
	var b Builder
	b.Reset(Marker)
	return a.put(ctx, markerName, b.data)
}

// Put stores an object. Its name is stem followed by the hash of its content.
func (a *Archive) Put(ctx context.Context, stem string, b *Builder) (Ref, error) {
	ref := Ref{b.Name(stem), int64(len(b.data))}
	return ref, a.put(ctx, ref.Name, b.data)
}

// PutVerified is like Put, and then reads the object again and compares it. It also checks that the compressed blocks
// give their content back.
func (a *Archive) PutVerified(ctx context.Context, stem string, b *Builder) (Ref, error) {
	if err := eachBlock(b.data, func([]byte) {}); err != nil {
		return Ref{}, fmt.Errorf("the new object %s could not be read: %w", stem, err)
	}
	ref, err := a.Put(ctx, stem, b)
	if err != nil {
		return ref, err
	}
	body, err := a.bucket.Get(ctx, ref.Name, 0, -1)
	if err != nil {
		return ref, a.readError(ref.Name, err)
	}
	defer func() { _ = body.Close() }()
	for rest, part := b.data, make([]byte, 256<<10); ; {
		n, err := body.Read(part)
		if !bytes.HasPrefix(rest, part[:n]) || err == io.EOF && n < len(rest) {
			return ref, a.Damaged(ref.Name, errors.New("it differs from what was just uploaded"))
		}
		if rest = rest[n:]; err == io.EOF {
			return ref, nil
		} else if err != nil {
			return ref, a.readError(ref.Name, err)
		}
	}
}

// PutCopy stores an object of another archive under the same name. The error is a *DamageError if data does not fit the name.
func (a *Archive) PutCopy(ctx context.Context, name string, data []byte) error {
	if !strings.HasSuffix(name, hashOf(data)) {
		return &DamageError{"the archive from which it is copied", name, errHash}
	}
	return a.put(ctx, name, data)
}

var errHash = errors.New("its content does not have the hash in its name")

func (a *Archive) put(ctx context.Context, name string, data []byte) error {
	if !ValidName(name) || len(data) > MaxObject {
		return fmt.Errorf("cannot store %.200q with %d bytes: the name is invalid, or the size is above %d", name, len(data), MaxObject)
	}
	if err := a.bucket.Put(ctx, name, data); err != nil {
		return fmt.Errorf("write %s to %s: %w", name, a.url, err)
	}
	return nil
}

// Read returns the contents of all blocks of an object. It checks the hash, too.
func (a *Archive) Read(ctx context.Context, ref Ref, kind Kind) (blocks [][]byte, err error) {
	if _, compressed := PlainName(ref.Name); compressed {
		return a.readCompressed(ctx, ref, kind)
	}
	data, err := a.get(ctx, ref.Name, 0, ref.Size+1)
	if err != nil {
		return nil, err
	}
	if int64(len(data)) != ref.Size {
		return nil, a.Damaged(ref.Name, fmt.Errorf("it does not have %d bytes", ref.Size))
	}
	if blocks, err = decodeObject(data, kind); err == nil && !strings.HasSuffix(ref.Name, hashOf(data)) {
		err = errHash
	}
	if err != nil {
		return nil, a.Damaged(ref.Name, err)
	}
	return blocks, nil
}

// ReadBlock returns the content of one block.
func (a *Archive) ReadBlock(ctx context.Context, name string, at Span) ([]byte, error) {
	data, err := a.get(ctx, name, at.Offset, at.Size)
	if err != nil {
		return nil, err
	}
	content, err := DecodeBlock(data)
	if err != nil {
		return nil, a.Damaged(name, fmt.Errorf("block at byte %d: %w", at.Offset, err))
	}
	return content, nil
}

// ReadBytes returns a part of an object without checking it, for PutCopy.
func (a *Archive) ReadBytes(ctx context.Context, name string, at Span) ([]byte, error) {
	return a.get(ctx, name, at.Offset, at.Size)
}

// downloads is how often a download is begun whose connection breaks. The SDK repeats only requests that get no response.
const downloads = 3

// get returns size bytes of an object, or fewer if it ends before.
func (a *Archive) get(ctx context.Context, name string, offset, size int64) ([]byte, error) {
	if !ValidName(name) || offset < 0 || offset > MaxObject || size < 0 || size > MaxObject+1 {
		return nil, a.Damaged(fmt.Sprintf("%.200q", name), fmt.Errorf("the reference to it is invalid: %d bytes at %d", size, offset))
	}
	data := make([]byte, 0, size)
	for attempt := 1; ; attempt++ {
		body, err := a.bucket.Get(ctx, name, offset+int64(len(data)), size-int64(len(data)))
		if err != nil {
			return nil, a.readError(name, err)
		}
		for err == nil && len(data) < cap(data) { // not io.ReadFull, which confuses the end of the object with that of the connection
			var n int
			n, err = body.Read(data[len(data):cap(data)])
			data = data[:len(data)+n]
		}
		_ = body.Close()
		if err == nil || err == io.EOF {
			return data, nil
		}
		if attempt == downloads {
			return nil, a.readError(name, err)
		}
	}
}

func (a *Archive) readError(name string, err error) error {
	if errors.Is(err, ErrMissing) {
		return a.Damaged(name, err)
	}
	return fmt.Errorf("read %s from %s: %w", name, a.url, err)
}

// List calls use for the objects below a directory, whose name ends with a slash, in no order. It skips files that cannot be objects.
func (a *Archive) List(ctx context.Context, dir string, use func(Ref)) error {
	return a.list(ctx, a.bucket.List, dir, use)
}

// ListReadable is like List, but skips the objects in a cold storage class.
func (a *Archive) ListReadable(ctx context.Context, dir string, use func(Ref)) error {
	if b, hasClasses := a.bucket.(*s3Bucket); hasClasses {
		return a.list(ctx, b.listReadable, dir, use)
	}
	return a.List(ctx, dir, use)
}

func (a *Archive) list(ctx context.Context, list func(context.Context, string, func(string, int64) error) error, dir string, use func(Ref)) error {
	err := list(ctx, dir, func(name string, size int64) error {
		if ValidName(name) {
			use(Ref{name, size})
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("list %s in %s: %w", dir, a.url, err)
	}
	return nil
}

// Delete removes an object, if it exists.
func (a *Archive) Delete(ctx context.Context, name string) error {
	if !ValidName(name) {
		return fmt.Errorf("%.200q is no name of an object", name)
	}
	if err := a.bucket.Delete(ctx, name); err != nil {
		return fmt.Errorf("delete %s in %s: %w", name, a.url, err)
	}
	return nil
}
