// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package message

// Bits of a message's sysFlag (RocketMQ: MessageSysFlag).
const (
	FlagCompressed      int32 = 0x1 // the body is compressed; CompressionMask has the format
	FlagMultiTags       int32 = 0x2
	TransactionMask     int32 = 0xC // 0: not transactional
	TransactionPrepared int32 = 0x4
	TransactionCommit   int32 = 0x8
	TransactionRollback int32 = 0xC
	FlagBornHostV6      int32 = 0x10
	FlagStoreHostV6     int32 = 0x20
	FlagNeedUnwrap      int32 = 0x40 // consumers must unpack the inner batch
	FlagInnerBatch      int32 = 0x80 // the body is a batch, stored as one record
	CompressionMask     int32 = 0x700
	FlagSequenced       int32 = 1 << 30 // see package sequence; RocketMQ does not use this bit
)

// Compression formats in CompressionMask. Clients before 4.9.4 use 0, which also means zlib.
const (
	CompressionLZ4  int32 = 0x100 // frame format
	CompressionZstd int32 = 0x200
	CompressionZlib int32 = 0x300
)

// Transaction returns the transaction bits of sysFlag.
func Transaction(sysFlag int32) int32 { return sysFlag & TransactionMask }

// WithTransaction returns sysFlag with other transaction bits.
func WithTransaction(sysFlag, transaction int32) int32 {
	return sysFlag&^TransactionMask | transaction
}
