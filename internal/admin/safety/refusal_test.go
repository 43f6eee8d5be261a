// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package safety

import (
	"testing"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestForbiddenOrUnsupportedCheckIsNoFailure(t *testing.T) {
	t.Parallel()
	for response, want := range map[protocol.Error]bool{
		{Code: protocol.NoPermission}:            false,
		{Code: protocol.RequestCodeNotSupported}: false,
		{Code: protocol.SystemError, Remark: "org.apache.rocketmq.acl.common.AclException: no admin"}: false,
		{Code: protocol.SystemError, Remark: "disk fault"}:                                            true,
	} {
		if got := IsFailure(&admin.PartialError{Errs: []error{&response}}); got != want {
			t.Errorf("%+v: got %t, want %t", response, got, want)
		}
	}
}
