// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import "strconv"

// These are the request codes, which RocketMQ defines in the class RequestCode. The comment on each code names its
// sender and its receiver, where "admin" is an administration tool. No recent RocketMQ release handles the codes that
// are marked as unused. They are listed so that logs can show their names.
const (
	SendMessage                          int32 = 10     // sent from producer to broker
	PullMessage                          int32 = 11     // sent from consumer to broker
	QueryMessage                         int32 = 12     // sent from admin or consumer to broker
	QueryBrokerOffset                    int32 = 13     // unused: no server handles this request
	QueryConsumerOffset                  int32 = 14     // sent from consumer or admin to broker
	UpdateConsumerOffset                 int32 = 15     // sent from consumer or admin to broker
	UpdateAndCreateTopic                 int32 = 17     // sent from admin or producer to broker
	UpdateAndCreateTopicList             int32 = 18     // sent from admin to broker
	GetAllTopicConfig                    int32 = 21     // sent from slave broker or admin to broker
	GetTopicConfigList                   int32 = 22     // unused: no server handles this request
	GetTopicNameList                     int32 = 23     // unused: no server handles this request
	UpdateBrokerConfig                   int32 = 25     // sent from admin to broker
	GetBrokerConfig                      int32 = 26     // sent from admin to broker
	TriggerDeleteFiles                   int32 = 27     // unused: no server handles this request
	GetBrokerRuntimeInfo                 int32 = 28     // sent from admin to broker
	SearchOffsetByTimestamp              int32 = 29     // sent from consumer or admin to broker
	GetMaxOffset                         int32 = 30     // sent from consumer or admin to broker
	GetMinOffset                         int32 = 31     // sent from consumer or admin to broker
	GetEarliestMsgStoreTime              int32 = 32     // sent from consumer or admin to broker
	ViewMessageByID                      int32 = 33     // sent from admin, producer or consumer to broker
	HeartBeat                            int32 = 34     // sent from producer or consumer to broker
	UnregisterClient                     int32 = 35     // sent from producer or consumer to broker
	ConsumerSendMsgBack                  int32 = 36     // sent from consumer to broker
	EndTransaction                       int32 = 37     // sent from producer to broker
	GetConsumerListByGroup               int32 = 38     // sent from consumer or admin to broker
	CheckTransactionState                int32 = 39     // sent from broker to producer
	NotifyConsumerIDsChanged             int32 = 40     // sent from broker to consumer
	LockBatchMQ                          int32 = 41     // sent from consumer to broker
	UnlockBatchMQ                        int32 = 42     // sent from consumer to broker
	GetAllConsumerOffset                 int32 = 43     // sent from slave broker or admin to broker
	GetAllDelayOffset                    int32 = 45     // sent from slave to master
	CheckClientConfig                    int32 = 46     // sent from consumer to broker
	GetClientConfig                      int32 = 47     // unused: no server handles this request
	UpdateAndCreateACLConfig             int32 = 50     // sent from admin to broker
	DeleteACLConfig                      int32 = 51     // sent from admin to broker
	GetBrokerClusterACLInfo              int32 = 52     // sent from admin to broker
	UpdateGlobalWhiteAddrsConfig         int32 = 53     // sent from admin to broker
	GetBrokerClusterACLConfig            int32 = 54     // sent from admin to broker
	GetTimerCheckPoint                   int32 = 60     // sent from slave to master
	GetTimerMetrics                      int32 = 61     // sent from slave to master
	PutKVConfig                          int32 = 100    // sent from admin to name server
	GetKVConfig                          int32 = 101    // sent from admin or consumer to name server
	DeleteKVConfig                       int32 = 102    // sent from admin to name server
	RegisterBroker                       int32 = 103    // sent from broker to name server
	UnregisterBroker                     int32 = 104    // sent from broker to name server
	GetRouteInfoByTopic                  int32 = 105    // sent from any client or server to a name server
	GetBrokerClusterInfo                 int32 = 106    // sent from admin or broker to name server
	UpdateAndCreateSubscriptionGroup     int32 = 200    // sent from admin to broker
	GetAllSubscriptionGroupConfig        int32 = 201    // sent from slave broker or admin to broker
	GetTopicStatsInfo                    int32 = 202    // sent from admin to broker
	GetConsumerConnectionList            int32 = 203    // sent from admin to broker
	GetProducerConnectionList            int32 = 204    // sent from admin to broker
	WipeWritePermOfBroker                int32 = 205    // sent from admin to name server
	GetAllTopicListFromNameServer        int32 = 206    // sent from admin or consumer to name server
	DeleteSubscriptionGroup              int32 = 207    // sent from admin to broker
	GetConsumeStats                      int32 = 208    // sent from admin to broker
	SuspendConsumer                      int32 = 209    // unused: no server handles this request
	ResumeConsumer                       int32 = 210    // unused: no server handles this request
	ResetConsumerOffsetInConsumer        int32 = 211    // unused: no server handles this request
	ResetConsumerOffsetInBroker          int32 = 212    // unused: no server handles this request
	AdjustConsumerThreadPool             int32 = 213    // unused: no server handles this request
	WhoConsumeTheMessage                 int32 = 214    // unused: no server handles this request
	DeleteTopicInBroker                  int32 = 215    // sent from admin to broker
	DeleteTopicInNameServer              int32 = 216    // sent from admin to name server
	RegisterTopicInNameServer            int32 = 217    // sent from admin to name server
	GetKVListByNamespace                 int32 = 219    // sent from admin to name server
	ResetConsumerClientOffset            int32 = 220    // sent from broker to consumer
	GetConsumerStatusFromClient          int32 = 221    // sent from broker to consumer
	InvokeBrokerToResetOffset            int32 = 222    // sent from admin to broker
	InvokeBrokerToGetConsumerStatus      int32 = 223    // sent from admin to broker
	GetTopicsByCluster                   int32 = 224    // sent from admin to name server
	UpdateAndCreateSubscriptionGroupList int32 = 225    // sent from admin to broker
	QueryTopicConsumeByWho               int32 = 300    // sent from admin to broker
	RegisterFilterServer                 int32 = 301    // unused: no server handles this request
	RegisterMessageFilterClass           int32 = 302    // unused: no server handles this request
	QueryConsumeTimeSpan                 int32 = 303    // sent from admin to broker
	GetSystemTopicListFromNS             int32 = 304    // sent from admin to name server
	GetSystemTopicListFromBroker         int32 = 305    // sent from admin to broker
	CleanExpiredConsumeQueue             int32 = 306    // sent from admin to broker
	GetConsumerRunningInfo               int32 = 307    // sent from admin to broker, then on to the consumer
	QueryCorrectionOffset                int32 = 308    // sent from admin to broker
	ConsumeMessageDirectly               int32 = 309    // sent from admin to broker, then on to the consumer
	SendMessageV2                        int32 = 310    // sent from producer to broker
	GetUnitTopicList                     int32 = 311    // sent from admin to name server
	GetHasUnitSubTopicList               int32 = 312    // sent from admin to name server
	GetHasUnitSubUnUnitTopicList         int32 = 313    // sent from admin to name server
	CloneGroupOffset                     int32 = 314    // sent from admin to broker
	ViewBrokerStatsData                  int32 = 315    // sent from admin to broker
	CleanUnusedTopic                     int32 = 316    // sent from admin to broker
	GetBrokerConsumeStats                int32 = 317    // sent from admin to broker
	UpdateNameServerConfig               int32 = 318    // sent from admin to name server
	GetNameServerConfig                  int32 = 319    // sent from admin to name server
	SendBatchMessage                     int32 = 320    // sent from producer to broker
	SendMessages                         int32 = 9310   // sent from producer to broker (Goddard only)
	QueryConsumeQueue                    int32 = 321    // sent from admin to broker
	QueryDataVersion                     int32 = 322    // sent from broker to name server
	ResumeCheckHalfMessage               int32 = 323    // sent from admin to broker
	SendReplyMessage                     int32 = 324    // sent from consumer to broker
	SendReplyMessageV2                   int32 = 325    // sent from consumer to broker
	PushReplyMessageToClient             int32 = 326    // sent from broker to producer; in Goddard also to another master
	AddWritePermOfBroker                 int32 = 327    // sent from admin to name server
	GetAllProducerInfo                   int32 = 328    // sent from admin to broker
	DeleteExpiredCommitLog               int32 = 329    // sent from admin to broker
	QueryTopicsByConsumer                int32 = 343    // sent from admin to broker
	QuerySubscriptionByConsumer          int32 = 345    // sent from admin to broker
	GetTopicConfig                       int32 = 351    // sent from admin or proxy to broker
	GetSubscriptionGroupConfig           int32 = 352    // sent from admin or proxy to broker
	UpdateAndGetGroupForbidden           int32 = 353    // sent from admin to broker
	CheckRocksDBCQWriteProgress          int32 = 354    // sent from admin to broker
	ExportRocksDBConfigToJSON            int32 = 355    // sent from admin to broker
	LitePullMessage                      int32 = 361    // sent from consumer to broker
	RecallMessage                        int32 = 370    // sent from producer to broker
	QueryAssignment                      int32 = 400    // sent from consumer to broker
	SetMessageRequestMode                int32 = 401    // sent from admin to broker
	GetAllMessageRequestMode             int32 = 402    // sent from slave to master
	UpdateAndCreateStaticTopic           int32 = 513    // sent from admin to broker
	GetBrokerMemberGroup                 int32 = 901    // sent from broker to name server
	AddBroker                            int32 = 902    // sent from admin to broker container
	RemoveBroker                         int32 = 903    // sent from admin to broker container
	BrokerHeartbeat                      int32 = 904    // sent from broker to name server or controller
	NotifyMinBrokerIDChange              int32 = 905    // sent from name server to broker
	ExchangeBrokerHAInfo                 int32 = 906    // sent from broker to broker
	GetBrokerHAStatus                    int32 = 907    // sent from admin to broker
	ResetMasterFlushOffset               int32 = 908    // sent from broker to broker
	ControllerAlterSyncStateSet          int32 = 1001   // sent from broker to controller
	ControllerElectMaster                int32 = 1002   // sent from broker or admin to controller
	ControllerRegisterBroker             int32 = 1003   // sent from broker to controller
	ControllerGetReplicaInfo             int32 = 1004   // sent from broker to controller
	ControllerGetMetadataInfo            int32 = 1005   // sent from broker or admin to controller
	ControllerGetSyncStateData           int32 = 1006   // sent from broker or admin to controller
	GetBrokerEpochCache                  int32 = 1007   // sent from admin to broker
	NotifyBrokerRoleChanged              int32 = 1008   // sent from controller to broker
	UpdateControllerConfig               int32 = 1009   // sent from admin to controller
	GetControllerConfig                  int32 = 1010   // sent from admin to controller
	CleanBrokerData                      int32 = 1011   // sent from broker or admin to controller
	ControllerGetNextBrokerID            int32 = 1012   // sent from broker to controller
	ControllerApplyBrokerID              int32 = 1013   // sent from broker to controller
	BrokerCloseChannelRequest            int32 = 1014   // used only inside the raft log of RocketMQ's controller
	CheckNotActiveBrokerRequest          int32 = 1015   // used only inside the raft log of RocketMQ's controller
	GetBrokerLiveInfoRequest             int32 = 1016   // used only inside the raft log of RocketMQ's controller
	GetSyncStateDataRequest              int32 = 1017   // used only inside the raft log of RocketMQ's controller
	RaftBrokerHeartBeatEventRequest      int32 = 1018   // used only inside the raft log of RocketMQ's controller
	UpdateColdDataFlowCtrConfig          int32 = 2001   // sent from admin to broker
	RemoveColdDataFlowCtrConfig          int32 = 2002   // sent from admin to broker
	GetColdDataFlowCtrInfo               int32 = 2003   // sent from admin to broker
	SetCommitLogReadMode                 int32 = 2004   // sent from admin to broker
	AuthCreateUser                       int32 = 3001   // sent from admin to broker
	AuthUpdateUser                       int32 = 3002   // sent from admin to broker
	AuthDeleteUser                       int32 = 3003   // sent from admin to broker
	AuthGetUser                          int32 = 3004   // sent from admin to broker
	AuthListUser                         int32 = 3005   // sent from admin to broker
	AuthCreateACL                        int32 = 3006   // sent from admin to broker
	AuthUpdateACL                        int32 = 3007   // sent from admin to broker
	AuthDeleteACL                        int32 = 3008   // sent from admin to broker
	AuthGetACL                           int32 = 3009   // sent from admin to broker
	AuthListACL                          int32 = 3010   // sent from admin to broker
	SwitchTimerEngine                    int32 = 5001   // sent from admin to broker
	DeleteTopicInBrokerList              int32 = 5002   // sent from admin to broker
	DeleteSubscriptionGroupList          int32 = 5003   // sent from admin to broker
	PopMessage                           int32 = 200050 // sent from consumer or proxy to broker
	AckMessage                           int32 = 200051 // sent from consumer or proxy to broker
	PeekMessage                          int32 = 200052 // sent from admin or proxy to broker
	ChangeMessageInvisibleTime           int32 = 200053 // sent from consumer or proxy to broker
	Notification                         int32 = 200054 // sent from proxy to broker
	PollingInfo                          int32 = 200055 // sent from admin to broker
	PopRollback                          int32 = 200056 // sent from admin to broker
	PopLiteMessage                       int32 = 200070 // sent from proxy or admin to broker
	LiteSubscriptionCtl                  int32 = 200071 // sent from proxy or admin to broker
	AckLiteMessage                       int32 = 200072 // sent from proxy or admin to broker
	NotifyUnsubscribeLite                int32 = 200073 // sent from broker to proxy
	GetBrokerLiteInfo                    int32 = 200074 // sent from proxy or admin to broker
	GetParentTopicInfo                   int32 = 200075 // sent from proxy or admin to broker
	GetLiteTopicInfo                     int32 = 200076 // sent from proxy or admin to broker
	GetLiteClientInfo                    int32 = 200077 // sent from proxy or admin to broker
	GetLiteGroupInfo                     int32 = 200078 // sent from proxy or admin to broker
	TriggerLiteDispatch                  int32 = 200079 // sent from proxy or admin to broker
	BatchAckMessage                      int32 = 200151 // sent from consumer or proxy to broker
	CheckConsumerGroups                  int32 = 900001 // sent from admin to broker (Goddard only)
	UnsetBrokerConfig                    int32 = 902050 // sent from admin to broker (Goddard only)
	ListTransactions                     int32 = 900002 // sent from admin to broker (Goddard only)
	ListTimers                           int32 = 900003 // sent from admin to broker (Goddard only)
	CancelTimer                          int32 = 900004 // sent from admin to broker (Goddard only)
	DeliverTimer                         int32 = 900404 // sent from admin to broker (Goddard only)
	QueryAllTopics                       int32 = 900005 // sent from admin to broker (Goddard only)
	SearchMessages                       int32 = 900205 // sent from admin to broker (Goddard only)
	ReadQueues                           int32 = 900206 // sent from the Kafka endpoint to broker (Goddard only)
	ControllerRaftMessage                int32 = 900101 // sent from controller to controller (Goddard only)
	ControllerJoin                       int32 = 900102 // sent from controller to controller (Goddard only)
	ControllerRemoveServer               int32 = 900103 // sent from admin to controller (Goddard only)
	ControllerGetPlacement               int32 = 900150 // sent from admin to controller (Goddard only)
	ControllerChangePlacement            int32 = 900151 // sent from admin to controller (Goddard only)
	ControllerChangeMetadata             int32 = 900110 // sent from controller to controller (Goddard only)
	ControllerGetClusterState            int32 = 900200 // sent from admin to controller (Goddard only)
	ControllerAnnounceStop               int32 = 900201 // sent from admin to controller (Goddard only)
	GetSharedSettings                    int32 = 900111 // sent from admin to broker (Goddard only)
	ApplyDefinitions                     int32 = 900112 // sent from admin to broker (Goddard only)
	GetMessageState                      int32 = 900800 // sent from admin to broker (Goddard only)
	PreviewLiteMove                      int32 = 900801 // sent from admin to broker (Goddard only)
	ListLiteTopics                       int32 = 900802 // sent from admin to broker (Goddard only)
	SkipMessages                         int32 = 900803 // sent from admin to broker (Goddard only)
	PreviewSkip                          int32 = 900804 // sent from admin to broker (Goddard only)
	RenewHeldMessages                    int32 = 900805 // sent from proxy to broker (Goddard only)
	GetConsumeMode                       int32 = 900806 // sent from console to broker (Goddard only)
	ClaimCredit                          int32 = 900807 // sent from broker to another group's master (Goddard only)
	PauseMember                          int32 = 900810 // sent from admin to broker (Goddard only)
	JoinGroup                            int32 = 902420 // sent from Kafka endpoint to broker (Goddard only)
	SyncGroup                            int32 = 902421 // sent from Kafka endpoint to broker (Goddard only)
	GroupHeartbeat                       int32 = 902422 // sent from Kafka endpoint to broker (Goddard only)
	LeaveGroup                           int32 = 902423 // sent from Kafka endpoint to broker (Goddard only)
	DescribeCoordinatedGroup             int32 = 902424 // sent from Kafka endpoint to broker (Goddard only)
	ListCoordinatedGroups                int32 = 902425 // sent from Kafka endpoint to broker (Goddard only)
	CommitOffsets                        int32 = 902426 // sent from Kafka endpoint to broker (Goddard only)
	FetchOffsets                         int32 = 902427 // sent from Kafka endpoint to broker (Goddard only)
	PublishRoster                        int32 = 902428 // sent from broker to another group's master (Goddard only)
	GetSavedGroup                        int32 = 902429 // sent from broker to another group's master (Goddard only)
	GetResends                           int32 = 900113 // sent from admin to broker (Goddard only)
	AddResends                           int32 = 900114 // sent from admin to broker (Goddard only)
	ClaimResend                          int32 = 902160 // sent from admin to broker (Goddard only)
	GetGroupHistory                      int32 = 902180 // sent from admin to broker (Goddard only)
	BeginReplay                          int32 = 902181 // sent from admin to broker (Goddard only)
	ReadConsumed                         int32 = 902182 // sent from admin to broker (Goddard only)
	GetTopicDefinition                   int32 = 900115 // sent from admin to broker (Goddard only)
	GetState                             int32 = 900010 // sent from slave to master (Goddard only)
	ActAsMaster                          int32 = 900011 // sent from admin to slave (Goddard only)
	GetDamagedLog                        int32 = 900012 // sent from slave to master (Goddard only)
	GetLog                               int32 = 900013 // sent from broker to broker in one group (Goddard only)
	ListUsers                            int32 = 900250 // sent from admin to broker (Goddard only)
	ChangeUser                           int32 = 900251 // sent from admin to broker (Goddard only)
	ExplainAccess                        int32 = 900252 // sent from admin to broker (Goddard only)
	ListRefusals                         int32 = 900253 // sent from admin to broker (Goddard only)
	ListQuotas                           int32 = 900300 // sent from admin to broker (Goddard only)
	ChangeQuota                          int32 = 900301 // sent from admin to broker (Goddard only)
	ListNamespaces                       int32 = 902150 // sent from admin to broker (Goddard only)
	LimitNamespace                       int32 = 902151 // sent from admin to broker (Goddard only)
	DeleteNamespace                      int32 = 902158 // sent from admin to broker (Goddard only)
	GetNamespaceContents                 int32 = 902159 // sent from admin to broker (Goddard only)
	GetGroupDemand                       int32 = 900302 // sent from broker to another group's master (Goddard only)
	ReadAuditLog                         int32 = 900310 // sent from admin to broker or name server (Goddard only)
	EndLongPolls                         int32 = 900021 // sent from proxy, listener or replica to broker (Goddard only)
	RelayConsumers                       int32 = 900020 // sent from proxy to broker (Goddard only)
)

// These are the response codes. RocketMQ defines them in the classes ResponseCode and RemotingSysResponseCode. The
// negative codes never appear on the network. RocketMQ's broker uses them only internally, to report that a request to
// another server has failed.
//
// The response codes 209 to 211 had another meaning up to RocketMQ 5.2. In those releases they reported that one of
// these ACL requests had failed: UpdateAndCreateACLConfig, DeleteACLConfig or UpdateGlobalWhiteAddrsConfig.
const (
	Success                              int32 = 0
	SystemError                          int32 = 1
	SystemBusy                           int32 = 2
	RequestCodeNotSupported              int32 = 3
	TransactionFailed                    int32 = 4
	FlushDiskTimeout                     int32 = 10
	SlaveNotAvailable                    int32 = 11
	FlushSlaveTimeout                    int32 = 12
	MessageIllegal                       int32 = 13
	ServiceNotAvailable                  int32 = 14
	VersionNotSupported                  int32 = 15
	NoPermission                         int32 = 16
	TopicNotExist                        int32 = 17
	TopicExistAlready                    int32 = 18
	PullNotFound                         int32 = 19
	PullRetryImmediately                 int32 = 20
	PullOffsetMoved                      int32 = 21
	QueryNotFound                        int32 = 22
	SubscriptionParseFailed              int32 = 23
	SubscriptionNotExist                 int32 = 24
	SubscriptionNotLatest                int32 = 25
	SubscriptionGroupNotExist            int32 = 26
	FilterDataNotExist                   int32 = 27
	FilterDataNotLatest                  int32 = 28
	InvalidParameter                     int32 = 29
	TransactionShouldCommit              int32 = 200
	TransactionShouldRollback            int32 = 201
	TransactionStateUnknow               int32 = 202
	TransactionStateGroupWrong           int32 = 203
	NoBuyerID                            int32 = 204
	NotInCurrentUnit                     int32 = 205
	ConsumerNotOnline                    int32 = 206
	ConsumeMsgTimeout                    int32 = 207
	NoMessage                            int32 = 208
	PollingFull                          int32 = 209
	PollingTimeout                       int32 = 210
	BrokerNotExist                       int32 = 211
	BrokerDispatchNotComplete            int32 = 212
	BroadcastConsumption                 int32 = 213
	FlowControl                          int32 = 215
	NotLeaderForQueue                    int32 = 501
	IllegalOperation                     int32 = 604
	GoAway                               int32 = 1500
	ControllerFencedMasterEpoch          int32 = 2000
	ControllerFencedSyncStateSetEpoch    int32 = 2001
	ControllerInvalidMaster              int32 = 2002
	ControllerInvalidReplicas            int32 = 2003
	ControllerMasterNotAvailable         int32 = 2004
	ControllerInvalidRequest             int32 = 2005
	ControllerBrokerNotAlive             int32 = 2006
	ControllerNotLeader                  int32 = 2007
	ControllerBrokerMetadataNotExist     int32 = 2008
	ControllerInvalidCleanBrokerMetadata int32 = 2009
	ControllerBrokerNeedToBeRegistered   int32 = 2010
	ControllerMasterStillExist           int32 = 2011
	ControllerElectMasterFailed          int32 = 2012
	ControllerAlterSyncStateSetFailed    int32 = 2013
	ControllerBrokerIDInvalid            int32 = 2014
	ControllerJRaftInternalError         int32 = 2015
	ControllerBrokerLiveInfoNotExists    int32 = 2016
	LMQQuotaExceeded                     int32 = 2017
	LiteSubscriptionQuotaExceeded        int32 = 2018
	UserNotExist                         int32 = 3001
	PolicyNotExist                       int32 = 3002
	RPCUnknown                           int32 = -1000
	RPCAddrIsNull                        int32 = -1002
	RPCSendToChannelFailed               int32 = -1004
	RPCTimeOut                           int32 = -1006
)

// CodeName returns RocketMQ's name of a request code, such as "SEND_MESSAGE_V2". For an unknown code, it returns
// the number as text.
func CodeName(code int32) string { return nameOf(requestNames, code) }

// ResponseName returns RocketMQ's name of a response code, such as "TOPIC_NOT_EXIST". For an unknown code, it
// returns the number as text.
func ResponseName(code int32) string { return nameOf(responseNames, code) }

// IsResponseCode reports whether code is a response code that RocketMQ defines.
func IsResponseCode(code int32) bool {
	_, ok := responseNames[code]
	return ok
}

func nameOf(names map[int32]string, code int32) string {
	if n, ok := names[code]; ok {
		return n
	}
	return strconv.Itoa(int(code))
}
