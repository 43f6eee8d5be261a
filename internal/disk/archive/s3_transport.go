// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package archive

import (
	"crypto/x509"
	"fmt"
	"net/http"

	"github.com/minio/minio-go/v7"

	"github.com/goddard-mq/goddard/internal/text/textfile"
)

// newTransport returns the transport for S3 and for the services that issue credentials. The authorities in AWS_CA_BUNDLE are trusted in
// addition to those of the system, because the S3 service may be private while STS is public.
func newTransport(getenv func(string) string) (*http.Transport, error) {
	transport, err := minio.DefaultTransport(true)
	path := getenv("AWS_CA_BUNDLE")
	if err != nil || path == "" {
		return transport, err
	}
	text, err := textfile.ReadKey(path)
	if err != nil {
		return nil, fmt.Errorf("AWS_CA_BUNDLE: %w", err)
	}
	config := transport.TLSClientConfig
	if config.RootCAs == nil {
		if config.RootCAs, err = x509.SystemCertPool(); err != nil {
			config.RootCAs = x509.NewCertPool()
		}
	}
	if !config.RootCAs.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("AWS_CA_BUNDLE=%s has no certificate: want PEM, with a line -----BEGIN CERTIFICATE-----", path)
	}
	return transport, nil
}
