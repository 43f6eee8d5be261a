// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package confidential

import (
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// MayCompress reports whether the response to a request may be compressed, because it has no secret keys or passwords.
// Encryption does not hide the compressed size, and that size tells whether a guess occurs in the same response.
//
// Only messages and the commit log are on this list. The state records in the log have no secrets: users, settings and
// the CA are in the metadata of the cluster, which has requests and parts of its own.
func MayCompress(req *remoting.Command) bool {
	switch req.Code {
	case protocol.PullMessage, protocol.LitePullMessage, protocol.PopMessage, protocol.PopLiteMessage,
		protocol.PeekMessage, protocol.ReadQueues,
		protocol.GetLog, protocol.GetDamagedLog, protocol.ReadCompacted, protocol.ReadSegments:
		return true
	case protocol.ReadForMirror:
		part := req.Fields.Text("part")
		return part == protocol.MirrorLog || part == protocol.MirrorObject
	case protocol.ReadBackup:
		part := req.Fields.Text("part")
		return part == protocol.BackupLog || part == protocol.BackupObject || part == protocol.BackupSegment
	}
	return false
}
