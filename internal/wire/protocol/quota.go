// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// QuotaRemark begins the remark of a request that a quota has refused. Goddard only.
const QuotaRemark = "[QUOTA]"
