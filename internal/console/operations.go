// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

// operations returns the table of all operations of the API. Each entry has the HTTP method and path, the role that
// a user needs, a summary for the documentation, and the function that serves the request.
//
// Do not reword the summary of a POST, PUT or DELETE operation. This summary (such as "create a topic") is written to
// the audit log as the name of the action, and scripts may depend on its exact text.
func operations() []*operation {
	return []*operation{
		operate("GET /overview", viewer, "show the state of the cluster", overview).shownBy("overview"),
		operate("GET /search", viewer, "find topics, groups and brokers by name", searchNames).
			shownBy("search").fromBrokers(),
		operate("GET /history", viewer, "read the history of a measurement", readHistory),

		operate("GET /topics", viewer, "list topics", listTopics).shownBy("topics").fromBrokers(),
		operate("POST /topics", operator, "create a topic", createTopic),
		operate("GET /topics/{topic}", viewer, "show a topic", showTopic).shownBy("topic").fromBrokers(),
		operate("GET /topics/{topic}/lite", viewer, "list the lite topics of a topic", listLiteTopics).
			shownBy("lite").fromBrokers(),
		operate("GET /topics/{topic}/plan", viewer,
			"preview the warnings about a topic change", planTopic),
		operate("PUT /topics/{topic}", operator, "change a topic", changeTopic),
		operate("GET /topics/{topic}/purge/plan", viewer, "preview the purge of a topic", planPurge),
		operate("POST /topics/{topic}/purge", manager, "purge a topic", purgeTopic),
		operate("DELETE /topics/{topic}", manager, "delete a topic", deleteTopic),
		operate("GET /topics/{topic}/tail", viewer, "follow new messages (server-sent events)", tailTopic),
		operate("POST /topics/{topic}/messages", operator, "send a message", sendMessage).often().withMessage(),

		operate("GET /messages", viewer, "find messages", findMessages).shownBy("messages").fromBrokers(),
		operate("GET /messages/search", viewer, "search a topic by content", scanMessages).
			shownBy("scan").fromBrokers(),
		operate("GET /messages/export", viewer, "download the results of a search by content", exportMatches).
			file(kindJSONL, kindCSV).fromBrokers().strictly(),
		operate("GET /messages/{topic}/{place}", viewer, "show a message", showMessage).
			reads().shownBy("message").fromBrokers(),
		operate("GET /messages/{topic}/{place}/body", viewer, "download the body of a message", downloadBody).
			reads().file(anyContent),
		operate("POST /messages/{topic}/{place}/decode", viewer, "decode a protobuf body", decodeProtobuf).
			reads().withDescriptorSet(),
		operate("POST /messages/{topic}/{place}/resend", operator, "send a message again", resendMessage).reads(),

		operate("GET /groups", viewer, "list consumer groups", listGroups).shownBy("groups").fromBrokers(),
		operate("POST /groups", operator, "create a consumer group", createGroup),
		operate("GET /groups/{group}", viewer, "show a consumer group", showGroup).shownBy("group").fromBrokers(),
		operate("PUT /groups/{group}", operator, "change a consumer group", changeGroup),
		operate("DELETE /groups/{group}", manager, "delete a consumer group", deleteGroup),
		operate("GET /groups/{group}/members/{client}", viewer, "show a member of a consumer group", showMember).
			shownBy("member").fromBrokers(),
		operate("POST /groups/{group}/pause", operator, "pause a member of a consumer group", pauseMember),
		operate("POST /groups/{group}/resume", operator, "resume a member of a consumer group", resumeMember),
		operate("GET /groups/{group}/offsets", viewer, "preview a reset of offsets", previewReset).
			shownBy("reset").fromBrokers(),
		operate("PUT /groups/{group}/offsets", operator, "reset offsets", resetOffsets),
		operate("POST /groups/{group}/skip", operator, "skip the next message of a queue", skipMessage),
		operate("POST /groups/{group}/receive", operator,
			"receive messages for a group, waits for new ones", receiveMessages).often(),
		operate("POST /groups/{group}/acknowledge", operator, "acknowledge received messages", acknowledge).often(),

		operate("GET /dead-letters", viewer, "list groups with dead letters", listDeadLetters).
			shownBy("deadletters").fromBrokers(),
		operate("GET /dead-letters/{group}", viewer, "show the dead letters of a group", showDeadLetters).
			shownBy("deadletter").fromBrokers(),
		operate("GET /dead-letters/{group}/export", viewer, "download the dead letters of a group", exportDeadLetters).
			file(kindJSONL, kindCSV),
		operate("POST /dead-letters/{group}/resend", operator, "resend dead letters", resendDeadLetters),
		operate("DELETE /dead-letters/{group}", manager, "delete the dead letters of a group", clearDeadLetters),
		operate("GET /jobs/{job}", viewer, "show the progress of a job", showJob).shownBy("job"),
		operate("DELETE /jobs/{job}", operator, "stop a job", stopJob),

		operate("GET /timers", viewer, "list timed messages", listTimers).shownBy("timers").fromBrokers(),
		operate("POST /timers/cancel", operator, "cancel a timed message", cancelTimer),
		operate("GET /transactions", viewer, "list pending transactions", listTransactions).
			shownBy("transactions").fromBrokers(),
		operate("GET /transactions/{transaction}", viewer, "show a pending transaction", showTransaction).
			reads().shownBy("transaction").fromBrokers(),
		operate("POST /transactions/{transaction}/end", operator, "commit or roll back a transaction", endTransaction),

		operate("GET /backups", viewer, "list the scheduled backups and their servers", listBackups).
			shownBy("backups"),
		operate("GET /events", viewer, "list the events of all servers", listEvents).shownBy("events"),
		operate("GET /servers", viewer,
			"list the servers and the placement of brokers", listServers).
			shownBy("servers"),
		operate("GET /brokers", viewer, "list brokers", listBrokers).shownBy("brokers"),
		operate("GET /brokers/{broker}", viewer, "show a broker and its settings", showBroker).
			shownBy("broker").fromBrokers(),
		operate("DELETE /brokers/{broker}", operator, "forget a missing broker", forgetBroker),
		operate("PUT /brokers/{broker}/settings", manager, "change a setting of a broker", changeSetting),
		operate("GET /producers", viewer, "list connected producers", listProducers).shownBy("producers").fromBrokers(),

		operate("GET /users", manager, "list the users of the console", listUsers).shownBy("users"),
		operate("POST /users", manager, "create a user", createUser),
		operate("PUT /users/{name}", manager, "change a user", changeUser),
		operate("DELETE /users/{name}", manager, "delete a user", deleteUser),
		operate("GET /access", manager, "list the users of access control", listAccess).shownBy("access"),
		operate("POST /access", manager, "create a user with a key", createAccessUser),
		operate("GET /access/{name}", manager, "show the keys and rights of a user", showAccessUser).
			shownBy("accessuser"),
		operate("PUT /access/{name}", manager, "change the role or state of a user", changeAccessUser),
		operate("DELETE /access/{name}", manager, "delete a user with its keys", deleteAccessUser),
		operate("PUT /access/{name}/password", manager, "set the password of a user", setLogin),
		operate("POST /access/{name}/keys", manager, "create a new key", rotateKey),
		operate("DELETE /access/{name}/keys", manager, "end the old keys", retireKeys),
		operate("POST /access/{name}/rights", manager, "add a right", grantRight),
		operate("DELETE /access/{name}/rights", manager, "remove a right", revokeRight),
		operate("GET /access/{name}/check", manager, "check whether a user may do something", explainRight),
		operate("GET /namespaces", viewer, "list namespaces", listNamespaces).shownBy("namespaces"),
		operate("PUT /namespace-limits", manager, "limit a namespace", limitNamespace),
		operate("GET /quotas", viewer, "list quotas", listQuotas).shownBy("quotas"),
		operate("PUT /quotas", manager, "set a quota", setQuota),
		operate("DELETE /quotas", manager, "delete a quota", deleteQuota),
		operate("GET /account", viewer, "show the logged-in user", showAccount).shownBy("account"),
		operate("PUT /account", viewer, "change the own password", changePassword),
		operate("GET /audit", manager, "read the audit log", readAudit).shownBy("audit"),
		operate("GET /audit/export", manager, "download the audit log", exportAudit).file(kindCSV),
		operate("GET /reference", viewer, "list the operations of this API", showReference).shownBy("reference"),
	}
}
