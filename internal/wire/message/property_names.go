// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package message

import "strings"

// Property names (RocketMQ: MessageConst). The letter is the component that sets the property: P the producer, C the
// consumer's client, B the broker.
const (
	PropKeys              = "KEYS"                           // P: index keys, separated by spaces
	PropTags              = "TAGS"                           // P
	PropWait              = "WAIT"                           // P: "false": do not wait for disk and replica
	PropDelay             = "DELAY"                          // P, B: delay level
	PropUniqueKey         = "UNIQ_KEY"                       // P: the client's message id
	PropRealTopic         = "REAL_TOPIC"                     // B: original topic of a delayed or half message
	PropRealQueueID       = "REAL_QID"                       // B
	PropRetryTopic        = "RETRY_TOPIC"                    // B: topic before the first retry
	PropOriginID          = "ORIGIN_MESSAGE_ID"              // B: id before the first retry
	PropReconsumeTime     = "RECONSUME_TIME"                 // C: number of attempts, if the client sends a retry itself
	PropMaxReconsumeTimes = "MAX_RECONSUME_TIMES"            // C
	PropTransaction       = "TRAN_MSG"                       // P: "true" marks a half message
	PropProducerGroup     = "PGROUP"                         // P
	PropTransactionID     = "__transactionId__"              // B
	PropPreparedQueueOff  = "TRAN_PREPARED_QUEUE_OFFSET"     // B: queue offset of the first copy of a half message
	PropCheckTimes        = "TRANSACTION_CHECK_TIMES"        // B
	PropCheckImmunity     = "CHECK_IMMUNITY_TIME_IN_SECONDS" // P: time before the first check
	PropCluster           = "CLUSTER"                        // B
	PropRegion            = "MSG_REGION"                     // B
	PropTraceOn           = "TRACE_ON"                       // B
	PropInstanceID        = "INSTANCE_ID"                    // P: namespace
	PropPopCK             = "POP_CK"                         // B: handle of a popped message
	PropOriginGroup       = "ORIGIN_GROUP"                   // B: the group that has not acknowledged a popped message
	PropOriginMember      = "ORIGIN_MEMBER"                  // B: which member that was, in a group with deliver.to=all; Goddard only
	PropPopCKOffset       = "POP_CK_OFFSET"                  // B
	PropFirstPopTime      = "1ST_POP_TIME"                   // B
	PropInnerNum          = "INNER_NUM"                      // B: messages in an inner batch
	PropInnerBase         = "INNER_BASE"                     // B: first queue offset of an inner batch
	PropMultiDispatch     = "INNER_MULTI_DISPATCH"           // P: LMQs that also receive the message
	PropMultiQueueOffset  = "INNER_MULTI_QUEUE_OFFSET"       // B: queue offset in each LMQ
	PropShardingKey       = "__SHARDINGKEY"                  // P: order key (Go clients: SHARDING_KEY)
	PropMessageType       = "MSG_TYPE"                       // P: "reply"
	PropCorrelationID     = "CORRELATION_ID"                 // P: of request and reply
	PropReplyTo           = "REPLY_TO_CLIENT"                // P: client id of the receiver of the reply
	PropTTL               = "TTL"                            // P: timeout of a request, ms
	PropArriveTime        = "ARRIVE_TIME"                    // B
	PropPushReplyTime     = "PUSH_REPLY_TIME"                // B
	PropBornHost          = "__BORNHOST"                     // proxy: the client's own address
	PropBornTimestamp     = "BORN_TIMESTAMP"                 // proxy
	PropMinOffset         = "MIN_OFFSET"                     // C: of the queue, when received
	PropMaxOffset         = "MAX_OFFSET"                     // C
	PropConsumeStart      = "CONSUME_START_TIME"             // C
	PropTimerDelaySec     = "TIMER_DELAY_SEC"                // P
	PropTimerDelayMs      = "TIMER_DELAY_MS"                 // P
	PropTimerDeliverMs    = "TIMER_DELIVER_MS"               // P
	PropStartDeliverTime  = "__STARTDELIVERTIME"             // P: the name of PropTimerDeliverMs in hosted services
	PropHalfDeliverMs     = "__HALF_DELIVER_MS"              // B, Goddard only: in a half message, when it is due
	PropHalfOffset        = "__HALF_OFFSET"                  // B, Goddard only: in a committed timed message, where its half message is
	PropTimerOutMs        = "TIMER_OUT_MS"                   // B: when due
	PropTimerEnqueueMs    = "TIMER_ENQUEUE_MS"               // B
	PropTimerDequeueMs    = "TIMER_DEQUEUE_MS"               // B
	PropTimerRollTimes    = "TIMER_ROLL_TIMES"               // B
	PropTimerDelUniqueKey = "TIMER_DEL_UNIQKEY"              // B: message to recall
	PropTimerEarlyMs      = "TIMER_EARLY_MS"                 // B, Goddard only: in a cancellation, when the message is delivered instead
	PropTimerDelayLevel   = "TIMER_DELAY_LEVEL"              // B
	PropDLQOriginTopic    = "DLQ_ORIGIN_TOPIC"               // tools: dead-letter topic of a message that was resent
	PropDLQOriginID       = "DLQ_ORIGIN_MESSAGE_ID"          // tools: id of the dead letter
	PropForwardQueueID    = "PROPERTY_FORWARD_QUEUE_ID"      // B: static topics
	PropRedirect          = "REDIRECT"                       // B
	PropFailureReason     = "__FAILURE_REASON"               // C: why the last attempt failed (Goddard only)
	PropReadFrom          = "__READ_FROM"                    // B: in a retry of a dead letter, its dead-letter topic. Goddard only
	PropKeyLengths        = "__KEY_LENGTHS"                  // P: see KeyLengths. Goddard only
	PropNoBody            = "__NO_BODY"                      // P: BodyNull or BodyEmpty. Goddard only
	PropKafka             = "__KAFKA"                        // P: time and headers of a record of Kafka. Goddard only
	PropLiteTopic         = "__LITE_TOPIC"                   // P: lite topic below the topic of the message
	PropPriority          = "_SYS_MSG_PRIORITY_"             // P: in a priority topic, higher numbers are delivered first
	PropCRC32             = "__CRC32#"                       // B: checksum of the record, its last property
	PropTopicSysFlag      = "__RMQ.TRANSIENT.TOPIC_SYS_FLAG" // C: not sent
	PropGroupSysFlag      = "__RMQ.TRANSIENT.GROUP_SYS_FLAG" // C: not sent
)

// reserved contains the names that applications must not use in RocketMQ (MessageConst.STRING_HASH_SET), and others that
// clients, proxies and brokers set.
var reserved = func() map[string]struct{} {
	names := map[string]struct{}{}
	for name := range strings.FieldsSeq(`
		KEYS TAGS WAIT DELAY RETRY_TOPIC REAL_TOPIC REAL_QID TRAN_MSG PGROUP MIN_OFFSET MAX_OFFSET BUYER_ID
		ORIGIN_MESSAGE_ID TRANSFER_FLAG CORRECTION_FLAG MQ2_FLAG RECONSUME_TIME MSG_REGION TRACE_ON UNIQ_KEY
		EXTEND_UNIQ_INFO MAX_RECONSUME_TIMES CONSUME_START_TIME TRAN_PREPARED_QUEUE_OFFSET TRANSACTION_CHECK_TIMES
		CHECK_IMMUNITY_TIME_IN_SECONDS INSTANCE_ID CORRELATION_ID REPLY_TO_CLIENT TTL ARRIVE_TIME PUSH_REPLY_TIME
		CLUSTER MSG_TYPE POP_CK POP_CK_OFFSET 1ST_POP_TIME __SHARDINGKEY INNER_MULTI_DISPATCH
		INNER_MULTI_QUEUE_OFFSET INNER_NUM INNER_BASE TRACE_CONTEXT DUP_INFO REDIRECT PROPERTY_FORWARD_QUEUE_ID
		TIMER_DELAY_SEC TIMER_DELAY_MS TIMER_DELIVER_MS TIMER_ENQUEUE_MS TIMER_DEQUEUE_MS TIMER_ROLL_TIMES
		TIMER_OUT_MS TIMER_DEL_UNIQKEY TIMER_DELAY_LEVEL __STARTDELIVERTIME __transactionId__ __BORNHOST
		BORN_TIMESTAMP __CRC32# DLQ_ORIGIN_TOPIC DLQ_ORIGIN_MESSAGE_ID __FAILURE_REASON __KEY_LENGTHS __NO_BODY __KAFKA
		__READ_FROM __HALF_DELIVER_MS __HALF_OFFSET __RMQ.TRANSIENT.TOPIC_SYS_FLAG __RMQ.TRANSIENT.GROUP_SYS_FLAG`) {
		names[name] = struct{}{}
	}
	return names
}()

// IsReserved reports whether applications must not set the property.
func IsReserved(name string) bool {
	_, ok := reserved[name]
	return ok
}

// KeySeparator separates the keys in PropKeys.
const KeySeparator = " "
