// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package role

import (
	"fmt"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/controller"
)

// A broker is started again and again while no controller answers. They admit it later all the same.
func TestManyStartsWithoutControllers(t *testing.T) {
	t.Parallel()
	s := &controller.State{}
	register := func(instance, previous string) error {
		return s.Apply(controller.Event{Register: &controller.Register{
			Group: "g", ID: 1, Addr: "127.0.0.1:1", Instance: instance, Previous: strings.Split(previous, ","),
		}}).Err
	}
	if err := register("admitted", ""); err != nil {
		t.Fatal(err)
	}
	starts := "admitted"
	for i := range 3000 {
		starts = appendInstance(starts, fmt.Sprint(i))
	}
	if err := register("last", starts); err != nil {
		t.Error(err)
	}
	if !strings.HasSuffix(starts, ",2998,2999") {
		t.Errorf("the last starts are missing: %s", starts)
	}
}
