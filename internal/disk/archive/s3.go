// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package archive

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

const (
	partBytes = 8 << 20 // larger objects are uploaded in parts of this size, which are retried separately
	attempts  = 6       // of each request; the SDK waits up to a second between them

	// A request fails after requestTime plus the time for its bytes at slowestRate, bytes per second. Otherwise a connection that has stalled
	// would be used for ever.
	requestTime = time.Minute
	slowestRate = 128 << 10
)

func timeFor(bytes int64) time.Duration {
	return requestTime + time.Duration(bytes/slowestRate)*time.Second
}

// s3Bucket is a Bucket whose objects are the keys below a prefix.
type s3Bucket struct {
	client         *minio.Client
	bucket, prefix string
}

// newS3 returns the bucket of a location. There is no default endpoint: messages must not go to a service that nobody has named.
func newS3(l Location, getenv func(string) string) (*s3Bucket, error) {
	endpoint := cmp.Or(l.endpoint, getenv("AWS_ENDPOINT_URL_S3"), getenv("AWS_ENDPOINT_URL"))
	if endpoint == "" {
		return nil, fmt.Errorf("%s needs the address of the S3 service: set AWS_ENDPOINT_URL, or add ?endpoint=https://HOST to the URL", l)
	}
	u, err := url.Parse(endpoint)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.User != nil || strings.Trim(u.Path, "/") != "" {
		return nil, errors.New("the endpoint of the S3 service is invalid: want https://HOST or http://HOST:PORT, without path and credentials")
	}
	client, err := minio.New(u.Host, &minio.Options{
		Creds: credentials.New(&sources{credentials.Chain{Providers: providers(getenv)}}), Secure: u.Scheme == "https", MaxRetries: attempts,
		Region: cmp.Or(l.region, getenv("AWS_REGION"), getenv("AWS_DEFAULT_REGION")), // "": the SDK asks for that of the bucket
	})
	if err != nil {
		return nil, fmt.Errorf("endpoint of the S3 service: %w", err)
	}
	return &s3Bucket{client, l.bucket, l.prefix}, nil
}

// providers returns the sources of credentials, in the order in which they are tried. The metadata service of a virtual machine is asked
// only if the environment says so: elsewhere, its address may belong to anybody.
func providers(getenv func(string) string) []credentials.Provider {
	if id := getenv("AWS_ACCESS_KEY_ID"); id != "" {
		return []credentials.Provider{&credentials.Static{Value: credentials.Value{
			AccessKeyID: id, SecretAccessKey: getenv("AWS_SECRET_ACCESS_KEY"), SessionToken: getenv("AWS_SESSION_TOKEN"), SignerType: credentials.SignatureV4,
		}}}
	}
	list := []credentials.Provider{&credentials.FileAWSCredentials{Filename: getenv("AWS_SHARED_CREDENTIALS_FILE"), Profile: getenv("AWS_PROFILE")}}
	role := cmp.Or(getenv("AWS_WEB_IDENTITY_TOKEN_FILE"), getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"), getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI"))
	if role != "" || strings.EqualFold(getenv("AWS_EC2_METADATA_DISABLED"), "false") {
		list = append(list, &credentials.IAM{})
	}
	return list
}

// sources is a chain of providers that fails if none has credentials. The chain alone would send requests without a signature.
type sources struct{ credentials.Chain }

var errNoCredentials = errors.New("no credentials for S3 were found: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY or AWS_PROFILE, " +
	"or AWS_EC2_METADATA_DISABLED=false for the role of the machine")

func (s *sources) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	v, err := s.Chain.RetrieveWithCredContext(cc)
	if err == nil && (v.AccessKeyID == "" || v.SecretAccessKey == "") {
		err = errNoCredentials
	}
	return v, err
}

// Put sends the MD5 sum of each part, so that the service refuses what was changed on the way. The write is not conditional, which not all
// services support: see the comment of the package for why that is safe.
func (b *s3Bucket) Put(ctx context.Context, name string, data []byte) error {
	ctx, cancel := context.WithTimeout(ctx, timeFor(int64(len(data))))
	defer cancel()
	_, err := b.client.PutObject(ctx, b.bucket, b.prefix+name, bytes.NewReader(data), int64(len(data)), minio.PutObjectOptions{
		ContentType: "application/octet-stream", PartSize: partBytes, SendContentMd5: true, DisableContentSha256: true,
	})
	return b.explain(err)
}

func (b *s3Bucket) Get(ctx context.Context, name string, offset, size int64) (io.ReadCloser, error) {
	var options minio.GetObjectOptions
	switch {
	case size > 0:
		options.Set("Range", fmt.Sprintf("bytes=%d-%d", offset, offset+size-1))
	case size == 0:
		return io.NopCloser(strings.NewReader("")), nil
	case offset > 0:
		options.Set("Range", fmt.Sprintf("bytes=%d-", offset))
	}
	if size < 0 {
		size = MaxObject
	}
	ctx, cancel := context.WithTimeout(ctx, timeFor(size))
	body, _, _, err := minio.Core{Client: b.client}.GetObject(ctx, b.bucket, b.prefix+name, options)
	if err != nil {
		cancel()
		if minio.ToErrorResponse(err).Code == minio.InvalidRange { // the object ends before
			return io.NopCloser(strings.NewReader("")), nil
		}
		return nil, b.explain(err)
	}
	return download{body, cancel}, nil
}

// download is the body of a response.
type download struct {
	io.ReadCloser
	cancel context.CancelFunc
}

func (d download) Close() error {
	defer d.cancel()
	return d.ReadCloser.Close()
}

// List requests pages of 1,000 names.
func (b *s3Bucket) List(ctx context.Context, dir string, use func(name string, size int64) error) error {
	for o := range b.client.ListObjectsIter(ctx, b.bucket, minio.ListObjectsOptions{Prefix: b.prefix + dir, Recursive: true}) {
		if o.Err != nil {
			return b.explain(o.Err)
		}
		if strings.HasSuffix(o.Key, "/") { // some services list directories
			continue
		}
		if err := use(strings.TrimPrefix(o.Key, b.prefix), o.Size); err != nil {
			return err
		}
	}
	return ctx.Err() // the SDK ends the list without an error
}

func (b *s3Bucket) Delete(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(ctx, requestTime)
	defer cancel()
	if err := b.explain(b.client.RemoveObject(ctx, b.bucket, b.prefix+name, minio.RemoveObjectOptions{})); !errors.Is(err, ErrMissing) {
		return err
	}
	return nil
}

// explain adds the remedy to an error of the SDK.
func (b *s3Bucket) explain(err error) error {
	switch minio.ToErrorResponse(err).Code {
	case minio.NoSuchKey:
		return ErrMissing
	case minio.NoSuchBucket:
		return fmt.Errorf("the bucket %s %w: create it", b.bucket, ErrNoBucket)
	case minio.AccessDenied, minio.InvalidAccessKeyID, minio.SignatureDoesNotMatch:
		return fmt.Errorf("the S3 service refuses the credentials, which need the rights to list, read, write and delete in the bucket %s: %w", b.bucket, err)
	}
	return err
}
