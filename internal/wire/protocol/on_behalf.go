// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// OnBehalfOfField is the header field in which the console names the person for whom it sends a request. Servers do
// not verify the name, and use it only for the audit log. The field lacks the prefix "goddard", because the views of
// the audit log hide fields with that prefix.
const OnBehalfOfField = "onBehalfOf"
