// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package attr

import (
	"fmt"
	"strings"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// maxLaneFilter is the maximum length of the filter of a consumer lane, in bytes.
	maxLaneFilter = 1024
)

// checkLaneFilter checks the length of a filter. The broker checks its syntax.
func checkLaneFilter(text string) error {
	if strings.TrimSpace(text) == "" || len(text) > maxLaneFilter {
		return fmt.Errorf("%s has %d bytes: want an SQL92 expression of at most %d bytes, such as env = 'canary'",
			protocol.AttrLaneFilter, len(text), maxLaneFilter)
	}
	return nil
}

func checkLanePercent(text string) error {
	_, err := protocol.ParseLanePercent(text)
	return err
}

func checkLaneFallback(text string) error {
	_, err := protocol.ParseLaneFallback(text)
	return err
}
