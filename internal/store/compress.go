// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

// This file connects package logcompress to the log.

import (
	"cmp"
	"errors"
	"io"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/copyturn"
	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/store/logcompress"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

func (s *Store) newCompressor() *logcompress.Compressor {
	return logcompress.New(logcompress.Options{
		Config: func() (time.Duration, *RetentionConfig) {
			cfg := s.config()
			return cfg.CompressAfter, &cfg.Retention
		},
		Logger:  s.deps.Logger,
		FS:      s.deps.FS,
		Clock:   s.deps.Clock,
		Log:     compressorLog{s.log, s.derived},
		Cleaner: s.cleaner,
		Turns:   cmp.Or(s.deps.Turns, new(copyturn.Turns)),
		Format:  s.deps.Format,
	})
}

// Compresses reports whether the store compresses its old log files at present.
func (s *Store) Compresses() bool {
	return s.deps.Format != nil && s.deps.Format.MayCompress() && s.config().CompressAfter >= 0
}

// compressorLog is a logcompress.Log.
type compressorLog struct {
	*commitlog.Log
	derived *retentionQueues
}

func (l compressorLog) Checkpoint(offset int64) error { return l.derived.Checkpoint(offset) }

func (l compressorLog) Verify(from, limit int64, step func() error) error {
	sc := l.Scan(from, limit, commitlog.CheckAll)
	defer sc.Close()
	var r message.Record
	for {
		if _, err := sc.Next(&r); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		if sc.Pos()-from >= checkStep {
			from = sc.Pos()
			if err := step(); err != nil {
				return err
			}
		}
	}
}
