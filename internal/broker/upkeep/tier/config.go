// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tier

import (
	"time"

	"github.com/goddard-mq/goddard/internal/config/fault"
	"github.com/goddard-mq/goddard/internal/disk/archive"
)

// Config holds the settings of tiered storage. The keys are Goddard's own.
type Config struct {
	URL         string        `rmq:"tieredStoreURL,restart,fixed"` // of the archive; "": none. No request may decide where a server writes
	Delay       time.Duration `rmq:"tieredUploadDelay,ms,min=1"`   // after which messages are uploaded although they do not fill an object
	ObjectBytes int64         `rmq:"tieredObjectBytes,min=4096,max=268435456"`
	CacheBytes  int64         `rmq:"tieredCacheBytes,min=16777216"`
}

// DefaultConfig returns the default settings.
func DefaultConfig() Config {
	return Config{Delay: time.Hour, ObjectBytes: 32 << 20, CacheBytes: 64 << 20}
}

// Validate returns an error if the URL is invalid.
func (c *Config) Validate() error {
	if c.URL == "" {
		return nil
	}
	if _, err := archive.Parse(c.URL); err != nil {
		return fault.Of("tieredStoreURL").Errorf("tieredStoreURL: %w", err)
	}
	return nil
}

// Open returns the archive, or nil if there is none. It does not access it.
func (c *Config) Open(getenv func(string) string) (*archive.Archive, error) {
	if c.URL == "" {
		return nil, nil
	}
	location, err := archive.Parse(c.URL)
	if err != nil {
		return nil, err
	}
	return location.Open(getenv)
}
