// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package ops has the table of all operations of the API, and derives the OpenAPI document from it.
//
// The operations are in a package for each subject, such as topicops. To add one, write its function there, and add a
// line to operations.go. The route, the decoding of parameters, the check of the role and the entry in the audit log
// follow from that line. Operation.Require in package api says which rights the operation needs.
//
// The name of a result's Go type is the name of its schema in the document, so such a type must not be renamed.
package ops
