// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// GET_BROKER_RUNTIME_INFO (28): the state of the broker as a table of RocketMQ's names and texts. Values of things that Goddard does
// not have (a buffer pool, a timer wheel, some thread pools) are those of an idle broker.

package admin

import (
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/broker/deferred/delay"
	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/broker/replica/replication"
	"github.com/goddard-mq/goddard/internal/broker/replica/role"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/table/stats"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/hold"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/lost"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/retain"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/tier"
	"github.com/goddard-mq/goddard/internal/broker/view/faults"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/budget/usage"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/disk/provenance"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// RuntimeHandler serves GET_BROKER_RUNTIME_INFO.
type RuntimeHandler struct {
	Role    *role.Role
	Config  *config.Live[brokerconfig.Config]
	Store   *store.Store
	State   *state.State
	Tier    *tier.Tier
	Format  *dataformat.Gate
	Stats   *stats.Set
	Delay   *delay.Scheduler
	Levels  func() delay.Levels
	Pools   *handler.Pools
	Memory  *budget.Budget
	Started time.Time
	Version string // of Goddard
	Access  string // see protocol.AccessControlKey

	Faults     *faults.Finder
	Holds      *hold.Service
	Segments   *retain.Segments
	Lost       *lost.Ledger
	Provenance *provenance.Keeper

	failures atomic.Pointer[failures]
}

// failures is a reading of the counter of failed sends.
type failures struct {
	count int64
	at    time.Time // is when a request first saw the count
}

// unusedCapacity is the queue capacity of thread pools that Goddard does not have.
const unusedCapacity = 100_000

// Serve serves protocol.GetBrokerRuntimeInfo.
func (h *RuntimeHandler) Serve(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.RuntimeInfoHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	cfg, info := h.Config.Load(), h.Store.Info()
	t := table{}
	t.text("brokerVersionDesc", protocol.VersionName(protocol.CurrentVersion))
	t.text("brokerActive", strconv.FormatBool(h.Role.IsMaster()))
	t.number("bootTimestamp", h.Started.UnixMilli())
	t.text("runtime", runtimeText(time.Since(h.Started)))
	t.number("startAcceptSendRequestTimeStamp", cfg.Identity.Accept)
	h.days(t)
	h.rates(t)
	if x.Request.Version < protocol.V5_0_0 { // rocketmq-exporter and the clusterList command of RocketMQ 4 require these
		t.number("brokerVersion", int64(protocol.CurrentVersion))
		t.text("getTransferedTps", t["getTransferredTps"])
	}
	puts(t, &info)
	disk(t, cfg, &info)
	h.waiting(t)
	h.delays(t)
	body := protocol.RuntimeInfo{Table: t}
	if req.Extended {
		h.appendTimes(t)
		h.topicRates(t)
		addTierStatus(t, h.Tier)
		diskLevels(t, cfg)
		t.number(protocol.DiskSizeKey, info.DiskTotal)
		t.number(protocol.DiskFreeKey, info.DiskFree)
		h.savings(t)
		t.text(usage.Key, usage.Encode(h.Memory))
		usage.ReportProcess(t.number)
		t.text(protocol.GoddardVersionKey, h.Version)
		t.text(protocol.AccessControlKey, h.Access)
		t.number(protocol.FormatKey, dataformat.Current)
		t.number(protocol.StoredFormatKey, int64(h.Format.Directory()))
		t.number(protocol.FinishedFormatKey, int64(h.Format.Finished()))
		h.addFacts(t, &info)
		body.Faults = h.Faults.Find(x.Context(), &info)
		addRefusedTopics(t, body.Faults)
	}
	if req.Pending && h.Role.Leads() {
		for name, n := range h.State.Pending() {
			t.number(protocol.PendingPrefix+name, n)
		}
	}
	return handler.JSON(body), nil
}

// addFacts adds what package findings judges together with the facts of other servers, and the errors that the tools of 1.5.0
// read. What a broker can judge by itself belongs to package faults.
func (h *RuntimeHandler) addFacts(t table, info *store.Info) {
	if info.KeepsRoom {
		t.text(protocol.KeepsRoomKey, "true")
	}
	if err := h.Store.SendRefusal(); err != nil && h.Role.Leads() {
		all := func(*protocol.LogHold) bool { return true } // This request needs the right to see the whole cluster.
		t.text(protocol.SendRefusalKey, protocol.NameHolds(refusalText(err), err, all))
	}
	if info.Failed > 0 {
		t.number(protocol.FailedSendKey, h.lastFailure(info.Failed).UnixMilli())
	}
	if recent := h.Lost.Recent(); len(recent) > 0 {
		t.text(protocol.LostKey, string(javajson.Marshal(recent, javajson.Standard)))
	}
	if h.Provenance.Record().Unconfirmed {
		t.number(protocol.UnconfirmedKey, 1)
	}
	if n := h.Role.NeededSlaves(); n > 0 {
		t.number(protocol.NeededSlavesKey, int64(n))
	}
	if h.Role.Diverged() && !h.Role.IsMaster() {
		t.text(protocol.DivergedKey, replication.ErrOtherLog.Error())
	}
	if h.Holds.IsNewMaster() {
		t.number(protocol.NewMasterKey, 1)
	}
}

// addRefusedTopics adds protocol.RefusedTopicsKey.
func addRefusedTopics(t table, found []protocol.Fault) {
	var topics []string
	for _, f := range found {
		if f.Kind == protocol.RefusedTopic {
			topics = append(topics, f.Topic)
		}
	}
	if len(topics) > 0 {
		t.text(protocol.RefusedTopicsKey, strings.Join(topics, " "))
	}
}

// lastFailure returns the value of protocol.FailedSendKey for the present number of failed sends. The result is late by up
// to the time between two requests, which the search for findings sends every few seconds.
func (h *RuntimeHandler) lastFailure(count int64) time.Time {
	last := h.failures.Load()
	if last == nil || last.count != count {
		last = &failures{count, time.Now()}
		h.failures.Store(last)
	}
	return last.at
}

// refusalText returns the text of an error without its response code.
func refusalText(err error) string {
	if refusal, ok := errors.AsType[*protocol.Error](err); ok {
		return refusal.Remark
	}
	return err.Error()
}

// appendTimes adds a finer histogram than RocketMQ's putMessageDistributeTime.
func (h *RuntimeHandler) appendTimes(t table) {
	bounds, counts := h.Store.AppendTimes()
	var text []byte
	for i, n := range counts {
		if i < len(bounds) {
			text = fmt.Appendf(text, "%d:%d ", bounds[i]/int64(time.Microsecond), n)
		} else {
			text = fmt.Appendf(text, "+:%d", n)
		}
	}
	t.text(protocol.AppendTimesKey, string(text))
}

func (h *RuntimeHandler) topicRates(t table) {
	var text []byte
	for topic, rate := range h.Stats.PutRates() {
		text = fmt.Appendf(text, "%s:%.4g ", topic, rate)
	}
	t.text(protocol.TopicRatesKey, string(text))
}

// table maps names to values.
type table map[string]string

func (t table) text(key, value string)         { t[key] = value }
func (t table) number(key string, value int64) { t[key] = strconv.FormatInt(value, 10) }

func runtimeText(d time.Duration) string {
	s := int64(d / time.Second)
	return fmt.Sprintf("[ %d days, %d hours, %d minutes, %d seconds ]", s/86400, s/3600%24, s/60%60, s%60)
}

func (h *RuntimeHandler) days(t table) {
	d := h.Stats.Days()
	t.number("msgPutTotalYesterdayMorning", d.PutYesterday)
	t.number("msgPutTotalTodayMorning", d.PutToday)
	t.number("msgPutTotalTodayNow", d.PutNow)
	t.number("msgGetTotalYesterdayMorning", d.GetYesterday)
	t.number("msgGetTotalTodayMorning", d.GetToday)
	t.number("msgGetTotalTodayNow", d.GetNow)
}

func (h *RuntimeHandler) rates(t table) {
	r := h.Stats.Rates()
	t.text("putTps", r.Put)
	t.text("getFoundTps", r.Found)
	t.text("getMissTps", r.Miss)
	t.text("getTotalTps", r.Get)
	t.text("getTransferredTps", r.Transferred)
}

// putTimeNames are the names of the buckets of put times, and putTimeEnds their upper ends in ms.
var putTimeNames = [...]string{
	"<=0ms", "0~10ms", "10~50ms", "50~100ms", "100~200ms", "200~500ms", "500ms~1s", "1~2s", "2~3s", "3~4s", "4~5s", "5~10s", "10s~",
}

var putTimeEnds = [len(putTimeNames)]float64{0, 10, 50, 100, 200, 500, 1000, 2000, 3000, 4000, 5000, 10_000, 10_000}

func puts(t table, info *store.Info) {
	t.number("putMessageEntireTimeMax", info.PutMax.Milliseconds())
	t.number("getMessageEntireTimeMax", info.GetMax.Milliseconds())
	t.number("putMessageTimesTotal", max(info.Appended, 1))
	t.number("putMessageFailedTimes", info.Failed)
	t.number("putMessageSizeTotal", info.AppendedBytes)
	t.text("putMessageAverageSize", strconv.FormatFloat(float64(info.AppendedBytes)/float64(max(info.Appended, 1)), 'f', 1, 64))
	var text []byte
	for i, name := range putTimeNames {
		text = fmt.Appendf(text, "[%s]:%d ", name, info.PutTimes[i])
	}
	t.text("putMessageDistributeTime", string(text))
	t.text("putLatency99", percentile(info, 0.99))
	t.text("putLatency999", percentile(info, 0.999))
	t.number("dispatchMaxBuffer", 0)
	t.number("dispatchBehindBytes", info.DispatchBehind)
	t.number("pageCacheLockTimeMills", info.LockHeld.Milliseconds())
	t.number("earliestMessageTimeStamp", info.EarliestTimestamp)
	t.number("commitLogMinOffset", info.LogMin)
	t.number("commitLogMaxOffset", info.LogMax)
}

// percentile returns the upper end, in ms, of the bucket that contains a percentile of all put times; part is in (0, 1).
func percentile(info *store.Info, part float64) string {
	var all, seen int64
	for _, n := range info.PutTimes {
		all += n
	}
	end := 0.0
	for i, n := range info.PutTimes {
		if float64(seen) >= part*float64(all) {
			break
		}
		seen += n
		if n > 0 {
			end = putTimeEnds[i]
		}
	}
	return strconv.FormatFloat(end, 'f', 2, 64)
}

func disk(t table, cfg *brokerconfig.Config, info *store.Info) {
	ratio := func(f float64) string { return strconv.FormatFloat(f, 'f', 2, 64) }
	t.text("commitLogDiskRatio", ratio(info.DiskUsedRatio))
	path := cfg.Store.CommitLogDir
	if path == "" {
		path = filepath.Join(cfg.Store.Root, "commitlog")
	}
	t.text("commitLogDiskRatio_"+path, ratio(info.DiskUsedRatio))
	t.text("consumeQueueDiskRatio", ratio(info.QueueDiskUsedRatio))
	t.text("commitLogDirCapacity", fmt.Sprintf("Total : %s, Free : %s.", textvalue.FormatBytes(info.DiskTotal), textvalue.FormatBytes(info.DiskFree)))
	t.text("remainHowManyDataToFlush", textvalue.FormatBytes(max(info.LogMax-info.Flushed, 0)))
	t.number("remainTransientStoreBufferNumbs", 1<<31-1)
}

// diskLevels adds the percentages of disk usage from which tools report the disk.
func diskLevels(t table, cfg *brokerconfig.Config) {
	expired, clean, refuse := cfg.Store.Retention.DiskLevels()
	t.number(protocol.DiskWarningKey, int64(min(expired, clean, refuse)))
	t.number(protocol.DiskCriticalKey, int64(min(clean, refuse)))
}

// savings adds what compression saves in the log and the segments.
func (h *RuntimeHandler) savings(t table) {
	log, segments := h.Store.LogSizes(), h.Segments.Status()
	t.number(protocol.PlainBytesKey, log.Plain+segments.PlainBytes)
	t.number(protocol.SavedBytesKey, log.Saved()+segments.SavedBytes())
	t.number(protocol.CompressedFilesKey, int64(log.Compressed))
}

// waiting adds the queue lengths of the pools, with the names of RocketMQ's thread pools.
func (h *RuntimeHandler) waiting(t table) {
	for name, l := range map[string]*router.Pool{"send": h.Pools.Send, "pull": h.Pools.Pull, "litePull": h.Pools.Pull, "query": h.Pools.Query, "ack": nil} {
		size, capacity, head := 0, unusedCapacity, time.Duration(0)
		if l != nil {
			size, capacity, head = l.Size(), l.Capacity(), l.HeadWait()
		}
		t.number(name+"ThreadPoolQueueSize", int64(size))
		t.number(name+"ThreadPoolQueueCapacity", int64(capacity))
		t.number(name+"ThreadPoolQueueHeadWaitTimeMills", head.Milliseconds())
	}
	t.number("EndTransactionQueueSize", int64(h.Pools.Transaction.Size()))
	t.number("EndTransactionThreadPoolQueueCapacity", int64(h.Pools.Transaction.Capacity()))
}

// delays adds, for each delay level in use, the next offset to deliver and the end of its queue.
func (h *RuntimeHandler) delays(t table) {
	for level := 1; level <= h.Levels().Max(); level++ {
		_, end := h.Store.QueueRange(protocol.TopicSchedule, int32(level-1))
		if at := h.Delay.Offset(level); at > 0 || end > 0 {
			t.text(fmt.Sprintf("scheduleMessageOffset_%d", level), fmt.Sprintf("%d,%d", at, end))
		}
	}
	t.number("timerReadBehind", 0)
	t.number("timerOffsetBehind", 0)
	t.number("timerCongestNum", 0)
	t.text("timerEnqueueTps", "0.0")
	t.text("timerDequeueTps", "0.0")
}

// addTierStatus adds the status of tiered storage to the runtime info.
func addTierStatus(t table, tiers *tier.Tier) {
	st, used := tiers.Status()
	if !used {
		return
	}
	t.number(protocol.TierBytesKey, st.Bytes)
	t.number(protocol.TierPendingKey, st.Pending)
	t.number(protocol.TierLagKey, st.Lag.Milliseconds())
	t.number(protocol.TierOverdueKey, st.Overdue.Milliseconds())
	if st.Fault != nil {
		t.text(protocol.TierFaultKey, st.Fault.Error())
	}
}
