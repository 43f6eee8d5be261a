// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package ops

import (
	"github.com/goddard-mq/goddard/internal/console/account"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/ops/accessops"
	"github.com/goddard-mq/goddard/internal/console/ops/clusterops"
	"github.com/goddard-mq/goddard/internal/console/ops/deadletterops"
	"github.com/goddard-mq/goddard/internal/console/ops/groupops"
	"github.com/goddard-mq/goddard/internal/console/ops/messageops"
	"github.com/goddard-mq/goddard/internal/console/ops/topicops"
)

// Operations returns the table of all operations of the API. Each entry has the HTTP method and path, the role that
// a user needs, a summary for the documentation, and the function that serves the request.
//
// Do not reword the summary of a POST, PUT or DELETE operation. This summary (such as "create a topic") is written to
// the audit log as the name of the action, and scripts may depend on its exact text.
func Operations() []*api.Operation {
	return []*api.Operation{
		api.Operate("GET /overview", account.Viewer, "show the state of the cluster", clusterops.Overview).ShownBy("overview"),
		api.Operate("GET /status", account.Viewer, "list what is wrong now, and what was wrong", clusterops.Status).
			ShownBy("status").WithSearch(),
		api.Operate("GET /search", account.Viewer, "find topics, groups and brokers by name", clusterops.SearchNames).
			ShownBy("search").FromBrokers(),
		api.Operate("GET /history", account.Viewer, "read the history of a measurement", clusterops.ReadHistory),
		api.Operate("GET /marks", account.Viewer, "list the marks of charts", clusterops.ListMarks),

		api.Operate("GET /topics", account.Viewer, "list topics", topicops.ListTopics).ShownBy("topics").FromBrokers(),
		api.Operate("POST /topics", account.Operator, "create a topic", topicops.CreateTopic),
		api.Operate("GET /topics/{topic}", account.Viewer, "show a topic", topicops.ShowTopic).ShownBy("topic").FromBrokers(),
		api.Operate("GET /topics/{topic}/lite", account.Viewer, "list the lite topics of a topic", topicops.ListLiteTopics).
			ShownBy("lite").FromBrokers(),
		api.Operate("GET /topics/{topic}/plan", account.Viewer,
			"preview the warnings about a topic change", topicops.PlanTopic),
		api.Operate("PUT /topics/{topic}", account.Operator, "change a topic", topicops.ChangeTopic),
		api.Operate("GET /topics/{topic}/purge/plan", account.Viewer, "preview the purge of a topic", topicops.PlanPurge),
		api.Operate("POST /topics/{topic}/purge", account.Manager, "purge a topic", topicops.PurgeTopic).Delegated(),
		api.Operate("DELETE /topics/{topic}", account.Manager, "delete a topic", topicops.DeleteTopic).Delegated(),
		api.Operate("GET /topics/{topic}/tail", account.Viewer, "follow new messages (server-sent events)", messageops.TailTopic),
		api.Operate("POST /topics/{topic}/messages", account.Operator, "send a message", messageops.SendMessage).Often().WithMessage(),
		api.Operate("POST /topics/{topic}/messages/batch", account.Operator, "send many messages", messageops.SendBatch).Often().WithMessage(),

		api.Operate("GET /messages", account.Viewer, "find messages", messageops.FindMessages).ShownBy("messages").WithSearch().FromBrokers(),
		api.Operate("GET /messages/download", account.Viewer, "download the messages that were found", messageops.ExportFound).
			File(api.KindJSONL, api.KindCSV).FromBrokers().Strictly(),
		api.Operate("GET /messages/search", account.Viewer, "search a topic by content", messageops.ScanMessages).
			ShownBy("scan").WithSearch().FromBrokers(),
		api.Operate("GET /messages/export", account.Viewer, "download the results of a search by content", messageops.ExportMatches).
			File(api.KindJSONL, api.KindCSV).FromBrokers().Strictly(),
		api.Operate("GET /messages/{topic}/{place}", account.Viewer, "show a message", messageops.ShowMessage).
			Reads().ShownBy("message").FromBrokers(),
		api.Operate("GET /messages/{topic}/{place}/body", account.Viewer, "download the body of a message", messageops.DownloadBody).
			Reads().File(messageops.AnyContent),
		messageops.WithDescriptorSet(api.Operate("POST /messages/{topic}/{place}/decode", account.Viewer, "decode a protobuf body", messageops.DecodeProtobuf).
			Reads()),
		api.Operate("POST /messages/{topic}/{place}/resend", account.Operator, "send a message again", messageops.ResendMessage).Reads(),

		api.Operate("GET /groups", account.Viewer, "list consumer groups", groupops.ListGroups).ShownBy("groups").FromBrokers(),
		api.Operate("POST /groups", account.Operator, "create a consumer group", groupops.CreateGroup),
		api.Operate("GET /groups/{group}", account.Viewer, "show a consumer group", groupops.ShowGroup).ShownBy("group").FromBrokers(),
		api.Operate("PUT /groups/{group}", account.Operator, "change a consumer group", groupops.ChangeGroup),
		api.Operate("DELETE /groups/{group}", account.Manager, "delete a consumer group", groupops.DeleteGroup).Delegated(),
		api.Operate("GET /groups/{group}/members/{client}", account.Viewer, "show a member of a consumer group", groupops.ShowMember).
			ShownBy("member").FromBrokers(),
		api.Operate("POST /groups/{group}/pause", account.Operator, "pause a member of a consumer group", groupops.PauseMember),
		api.Operate("POST /groups/{group}/resume", account.Operator, "resume a member of a consumer group", groupops.ResumeMember),
		api.Operate("GET /groups/{group}/offsets", account.Viewer, "preview a reset of offsets", groupops.PreviewReset).
			ShownBy("reset").FromBrokers(),
		api.Operate("PUT /groups/{group}/offsets", account.Operator, "reset offsets", groupops.ResetOffsets),
		api.Operate("POST /groups/{group}/replay", account.Operator, "replay consumed messages", groupops.ReplayGroup),
		api.Operate("POST /groups/{group}/skip", account.Operator, "skip the next message of a queue", groupops.SkipMessage),
		api.Operate("POST /groups/{group}/receive", account.Operator,
			"receive messages for a group, waits for new ones", groupops.ReceiveMessages).Often(),
		api.Operate("POST /groups/{group}/acknowledge", account.Operator, "acknowledge received messages", groupops.Acknowledge).Often(),

		api.Operate("GET /dead-letters", account.Viewer, "list groups with dead letters", deadletterops.ListDeadLetters).
			ShownBy("deadletters").FromBrokers(),
		api.Operate("GET /dead-letters/{group}", account.Viewer, "show the dead letters of a group", deadletterops.ShowDeadLetters).
			ShownBy("deadletter").FromBrokers(),
		api.Operate("GET /dead-letters/{group}/export", account.Viewer, "download the dead letters of a group", deadletterops.ExportDeadLetters).
			File(api.KindJSONL, api.KindCSV),
		api.Operate("POST /dead-letters/{group}/resend", account.Operator, "resend dead letters", deadletterops.ResendDeadLetters),
		api.Operate("DELETE /dead-letters/{group}", account.Manager, "delete the dead letters of a group", deadletterops.ClearDeadLetters).Delegated(),
		api.Operate("GET /jobs/{job}", account.Viewer, "show the progress of a job", deadletterops.ShowJob).ShownBy("job"),
		api.Operate("DELETE /jobs/{job}", account.Operator, "stop a job", deadletterops.StopJob),

		api.Operate("GET /timers", account.Viewer, "list timed messages", messageops.ListTimers).
			ShownBy("timers").WithSearch().FromBrokers(),
		api.Operate("POST /timers/cancel", account.Operator, "cancel a timed message", messageops.CancelTimer),
		api.Operate("POST /timers/deliver", account.Operator, "deliver a timed message now", messageops.DeliverTimer),
		api.Operate("GET /transactions", account.Viewer, "list pending transactions", messageops.ListTransactions).
			ShownBy("transactions").FromBrokers(),
		api.Operate("GET /transactions/{transaction}", account.Viewer, "show a pending transaction", messageops.ShowTransaction).
			Reads().ShownBy("transaction").FromBrokers(),
		api.Operate("POST /transactions/{transaction}/end", account.Operator, "commit or roll back a transaction", messageops.EndTransaction),

		api.Operate("GET /backups", account.Viewer, "list the scheduled backups and their servers", clusterops.ListBackups).
			ShownBy("backups"),
		api.Operate("GET /events", account.Viewer, "list the events of all servers", clusterops.ListEvents).ShownBy("events").WithSearch(),
		api.Operate("GET /servers", account.Viewer,
			"list the servers and the placement of brokers", clusterops.ListServers).
			ShownBy("servers"),
		api.Operate("GET /brokers", account.Viewer, "list brokers", clusterops.ListBrokers).ShownBy("brokers"),
		api.Operate("GET /brokers/{broker}", account.Viewer, "show a broker and its settings", clusterops.ShowBroker).
			ShownBy("broker").FromBrokers(),
		api.Operate("DELETE /brokers/{broker}", account.Operator, "forget a missing broker", clusterops.ForgetBroker),
		api.Operate("PUT /brokers/{broker}/settings", account.Manager, "change a setting of a broker", clusterops.ChangeSetting),
		api.Operate("DELETE /brokers/{broker}/settings", account.Manager, "unset a setting of a broker", clusterops.UnsetSetting),
		api.Operate("GET /producers", account.Viewer, "list connected producers", topicops.ListProducers).ShownBy("producers").FromBrokers(),

		api.Operate("GET /users", account.Manager, "list the users of the console", accessops.ListUsers).ShownBy("users"),
		api.Operate("POST /users", account.Manager, "create a user", accessops.CreateUser),
		api.Operate("PUT /users/{name}", account.Manager, "change a user", accessops.ChangeUser),
		api.Operate("DELETE /users/{name}", account.Manager, "delete a user", accessops.DeleteUser),
		api.Operate("GET /access", account.Manager, "list the users of access control", accessops.ListAccess).ShownBy("access"),
		api.Operate("POST /access", account.Manager, "create a user with a key", accessops.CreateAccessUser),
		api.Operate("GET /access/{name}", account.Manager, "show the keys and rights of a user", accessops.ShowAccessUser).
			ShownBy("accessuser"),
		api.Operate("PUT /access/{name}", account.Manager, "change the role or state of a user", accessops.ChangeAccessUser),
		api.Operate("DELETE /access/{name}", account.Manager, "delete a user with its keys", accessops.DeleteAccessUser),
		api.Operate("PUT /access/{name}/password", account.Manager, accessops.SetPasswordAction, accessops.SetLogin),
		api.Operate("POST /access/{name}/keys", account.Manager, "create a new key", accessops.RotateKey),
		api.Operate("DELETE /access/{name}/keys", account.Manager, "end the old keys", accessops.RetireKeys),
		api.Operate("POST /access/{name}/rights", account.Manager, "add a right", accessops.GrantRight),
		api.Operate("DELETE /access/{name}/rights", account.Manager, "remove a right", accessops.RevokeRight),
		api.Operate("GET /access/{name}/check", account.Manager, "check whether a user may do something", accessops.ExplainRight),
		api.Operate("GET /activity", account.Manager, "show the activity of a user", accessops.ShowActivity).
			ShownBy("activity").WithSearch().Strictly().Delegated(),
		api.Operate("GET /namespaces/{name}", account.Viewer, "show the usage of a namespace", accessops.ShowNamespace).ShownBy("namespace"),
		api.Operate("GET /namespaces", account.Viewer, "list namespaces", accessops.ListNamespaces).ShownBy("namespaces"),
		api.Operate("PUT /namespace-limits", account.Manager, "limit a namespace", accessops.LimitNamespace),
		api.Operate("DELETE /namespaces/{name}", account.Manager, "delete a namespace", accessops.DeleteNamespace),
		api.Operate("GET /quotas", account.Viewer, "list quotas", accessops.ListQuotas).ShownBy("quotas"),
		api.Operate("PUT /quotas", account.Manager, "set a quota", accessops.SetQuota),
		api.Operate("DELETE /quotas", account.Manager, "delete a quota", accessops.DeleteQuota),
		api.Operate("GET /account", account.Viewer, "show the logged-in user", accessops.ShowAccount).ShownBy("account"),
		api.Operate("PUT /account", account.Viewer, "change the own password", accessops.ChangePassword),
		api.Operate("GET /audit", account.Manager, "read the audit log", accessops.ReadAudit).ShownBy("audit").WithSearch(),
		api.Operate("GET /audit/export", account.Manager, "download the audit log", accessops.ExportAudit).File(api.KindCSV),
		api.Operate("GET /reference", account.Viewer, "list the operations of this API", showReference).ShownBy("reference"),
	}
}
