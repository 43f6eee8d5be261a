// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

import (
	"bytes"
	"crypto/md5"
	"hash/crc32"
	"io"
	"strconv"
	"strings"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"github.com/klauspost/compress/gzip"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// incoming is a stored message on its way to a client. It holds the parts of the message in one allocation.
type incoming struct {
	pb.Message
	system       pb.SystemProperties
	digest       pb.Digest
	born, stored timestamppb.Timestamp
	tag, handle  string
	offset       int64
	attempt      int32
}

// newIncoming converts a stored message. The result aliases the body of r.
func newIncoming(topic *pb.Resource, r *message.Record) *incoming {
	if r.SysFlag&message.FlagCompressed == 0 {
		return incomingOf(topic, r, r.Body, true, remoting.LanguageOther)
	}
	plain, err := decompress(r.Body, r.SysFlag, message.DefaultMaxDecompressed) // each client can decode other formats
	return incomingOf(topic, r, plain, err == nil, remoting.LanguageOther)
}

// incomingOf converts a stored message with its plain body. If the body is not readable, the client gets it as it is stored.
func incomingOf(topic *pb.Resource, r *message.Record, plain []byte, readable bool, client remoting.Language) *incoming {
	m := &incoming{offset: r.QueueOffset, attempt: r.ReconsumeTimes + 1}
	p := &m.system
	m.Topic, m.SystemProperties, m.Body = topic, p, plain
	p.BodyEncoding = pb.Encoding_IDENTITY
	if !readable {
		m.Body, p.BodyEncoding = r.Body, pb.Encoding_GZIP
	}
	m.digest.Type, m.digest.Checksum = checksum(m.Body, client)
	p.BodyDigest, p.BornTimestamp, p.StoreTimestamp = &m.digest, setMillis(&m.born, r.BornTimestamp), setMillis(&m.stored, r.StoreTimestamp)
	p.StoreHost, p.QueueId, p.QueueOffset, p.DeliveryAttempt = r.StoreHost.String(), r.QueueID, &m.offset, &m.attempt
	m.readProperties(r)
	if p.MessageId == "" {
		p.MessageId = message.OffsetID(r.StoreHost, r.PhysicalOffset)
	}
	if p.BornHost == "" {
		p.BornHost = r.BornHost.Addr().String()
	}
	return m
}

func (m *incoming) setHandle(handle string) {
	m.handle = handle
	m.system.ReceiptHandle = &m.handle
}

func (m *incoming) readProperties(r *message.Record) {
	p := &m.system
	var half, delayed bool
	var keys, keyLengths, deadTopic, deadID string
	for property := range strings.SplitSeq(validText(string(r.Properties)), "\x02") {
		name, value, _ := strings.Cut(property, "\x01")
		if name == "" || value == "" {
			continue
		}
		switch name {
		case message.PropTags:
			m.tag, p.Tag = value, &m.tag
		case message.PropKeys:
			keys = value
		case message.PropKeyLengths:
			keyLengths = value
		case message.PropUniqueKey:
			p.MessageId = value
		case message.PropBornHost:
			p.BornHost = value
		case message.PropShardingKey:
			p.MessageGroup = new(value)
		case propTraceContext:
			p.TraceContext = new(value)
		case message.PropLiteTopic:
			p.LiteTopic = new(value)
		case message.PropPriority:
			if n, err := strconv.ParseInt(value, 10, 32); err == nil {
				p.Priority = new(int32(n))
			}
		case message.PropTransaction:
			half = value == "true"
		case message.PropTimerDeliverMs:
			delayed = true
			if ms, err := strconv.ParseInt(value, 10, 64); err == nil {
				p.DeliveryTimestamp = setMillis(new(timestamppb.Timestamp), ms)
			}
		case message.PropDelay, message.PropTimerDelaySec, message.PropTimerDelayMs:
			delayed = true
		case message.PropDLQOriginTopic:
			deadTopic = value
		case message.PropDLQOriginID:
			deadID = value
		default:
			if isSystemProperty(name) {
				continue
			}
			if m.UserProperties == nil {
				m.UserProperties = map[string]string{}
			}
			m.UserProperties[name] = value
		}
	}
	if keys != "" {
		p.Keys = message.SplitKeys(keys, keyLengths)
	}
	if deadTopic != "" && deadID != "" {
		p.DeadLetterQueue = &pb.DeadLetterQueue{Topic: deadTopic, MessageId: deadID}
	}
	switch {
	case half:
		p.MessageType = pb.MessageType_TRANSACTION
	case delayed:
		p.MessageType = pb.MessageType_DELAY
	case p.MessageGroup != nil:
		p.MessageType = pb.MessageType_FIFO
	case p.LiteTopic != nil:
		p.MessageType = pb.MessageType_LITE
	case p.Priority != nil:
		p.MessageType = pb.MessageType_PRIORITY
	default:
		p.MessageType = pb.MessageType_NORMAL
	}
}

// setMillis sets t to a time in ms and returns t. It limits the time to the years 1970 to 9999: clients fail on others.
func setMillis(t *timestamppb.Timestamp, ms int64) *timestamppb.Timestamp {
	const last = 253402300799999
	ms = min(max(ms, 0), last)
	t.Seconds, t.Nanos = ms/1000, int32(ms%1000*int64(time.Millisecond))
	return t
}

// largeBody is the size from which MD5 would be a large part of the cost of a delivery, in bytes.
const largeBody = 8 << 10

// checksum returns the digest of a body. MD5 in upper case is the only form that all clients verify alike. CRC32 is far cheaper,
// but only Java's client can get it: some versions of the Go client expect it in lower case. A CRC that begins with a zero
// is avoided, so that padding does not matter.
func checksum(body []byte, client remoting.Language) (pb.DigestType, string) {
	if len(body) >= largeBody && client == remoting.LanguageJava {
		if crc := crc32.ChecksumIEEE(body); crc>>28 != 0 {
			return pb.DigestType_CRC32, strings.ToUpper(strconv.FormatUint(uint64(crc), 16))
		}
	}
	const digits = "0123456789ABCDEF"
	var text [2 * md5.Size]byte
	for i, b := range md5.Sum(body) {
		text[2*i], text[2*i+1] = digits[b>>4], digits[b&15]
	}
	return pb.DigestType_MD5, string(text[:])
}

// decompress is message.Decompress, and also reads gzip.
func decompress(body []byte, sysFlag int32, limit int) ([]byte, error) {
	if !isGzip(body) {
		return message.Decompress(body, sysFlag, limit)
	}
	r, err := gzip.NewReader(bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	plain, err := io.ReadAll(io.LimitReader(r, int64(limit)+1))
	if len(plain) > limit {
		return nil, message.ErrTooLarge
	}
	return plain, err
}
