// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package command

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
)

func TestTimeoutNamesItsRemedy(t *testing.T) {
	t.Parallel()
	err := new(ClusterFlags).Explain(fmt.Errorf("delete topic orders: %w", context.DeadlineExceeded))
	if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "may still execute the request; --timeout") {
		t.Errorf("got %v", err)
	}
}
