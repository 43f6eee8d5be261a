// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// MasterID is the broker id of a master.
const MasterID int64 = 0

// BrokerData holds the addresses of all brokers of one name, by broker id.
type BrokerData struct {
	BrokerAddrs        map[int64]string `json:"brokerAddrs"`
	BrokerName         string           `json:"brokerName,omitempty"`
	Cluster            string           `json:"cluster,omitempty"`
	EnableActingMaster bool             `json:"enableActingMaster"`
	ZoneName           string           `json:"zoneName,omitempty"`
}

// Master returns the address of the master, "" if there is none.
func (b *BrokerData) Master() string { return b.BrokerAddrs[MasterID] }

// QueueData holds the number of queues that a topic has on a broker, and its permission.
type QueueData struct {
	BrokerName     string `json:"brokerName,omitempty"`
	Perm           int32  `json:"perm"`
	ReadQueueNums  int32  `json:"readQueueNums"`
	TopicSysFlag   int32  `json:"topicSysFlag"`
	WriteQueueNums int32  `json:"writeQueueNums"`
}

// TopicRouteData is the route of a topic: its brokers and queues.
type TopicRouteData struct {
	BrokerDatas               []BrokerData                      `json:"brokerDatas"`
	FilterServerTable         map[string][]string               `json:"filterServerTable"`
	OrderTopicConf            string                            `json:"orderTopicConf,omitempty"` // "broker:queues;broker:queues"
	QueueDatas                []QueueData                       `json:"queueDatas"`
	TopicQueueMappingByBroker map[string]*TopicQueueMappingInfo `json:"topicQueueMappingByBroker"`
}

// JSONDefaults sets the values of fields that are missing in the JSON.
func (r *TopicRouteData) JSONDefaults() {
	*r = TopicRouteData{BrokerDatas: []BrokerData{}, FilterServerTable: map[string][]string{}, QueueDatas: []QueueData{}}
}

// LimitQueues reduces the numbers of queues so that the route has at most MaxQueues read queues and MaxQueues write queues,
// and returns the number of queues removed. Brokers with few queues keep them. Clients build a list of all queues of a
// route: without a limit, a broker that registers a topic with two billion queues would stop every client of the topic.
func (r *TopicRouteData) LimitQueues() (left int) {
	return limitQueues(r.QueueDatas, func(q *QueueData) *int32 { return &q.ReadQueueNums }) +
		limitQueues(r.QueueDatas, func(q *QueueData) *int32 { return &q.WriteQueueNums })
}

func limitQueues(queues []QueueData, number func(*QueueData) *int32) (left int) {
	total := 0
	for i := range queues {
		total += int(max(*number(&queues[i]), 0))
	}
	if total <= MaxQueues {
		return 0
	}
	numbers := make([]int, len(queues))
	for i := range queues {
		numbers[i] = int(max(*number(&queues[i]), 0))
	}
	slices.Sort(numbers)
	most, free := 0, MaxQueues // limit per broker; queues left after those of smaller brokers
	for i, n := range numbers {
		most = free / (len(numbers) - i)
		if n > most {
			break
		}
		free -= n
	}
	for i := range queues {
		if n := number(&queues[i]); int(*n) > most {
			left += int(*n) - most
			*n = int32(most)
		}
	}
	return left
}

// ParseOrderConf parses the value of a topic in NamespaceOrderTopics, "broker:queues;broker:queues", into write queues. It
// ignores malformed parts.
func ParseOrderConf(conf string) []QueueData {
	var queues []QueueData
	for part := range strings.SplitSeq(conf, ";") {
		broker, number, ok := strings.Cut(strings.TrimSpace(part), ":")
		n, err := strconv.ParseInt(strings.TrimSpace(number), 10, 32)
		if !ok || broker == "" || err != nil {
			continue
		}
		queues = append(queues, QueueData{BrokerName: broker, WriteQueueNums: int32(n)})
	}
	return queues
}

// FormatOrderConf is the reverse of ParseOrderConf, for numbers of queues by broker name. It sorts the brokers, as clients do with those
// of a route.
func FormatOrderConf(queues map[string]int32) string {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(queues)) {
		parts = append(parts, name+":"+strconv.Itoa(int(queues[name])))
	}
	return strings.Join(parts, ";")
}

// ClusterInfo is the response to GET_BROKER_CLUSTER_INFO (106): all brokers and clusters.
type ClusterInfo struct {
	BrokerAddrTable  map[string]*BrokerData `json:"brokerAddrTable"`
	ClusterAddrTable map[string][]string    `json:"clusterAddrTable"` // broker names by cluster
}

// BrokerMemberGroup holds the addresses of the live brokers of one name.
type BrokerMemberGroup struct {
	BrokerAddrs map[int64]string `json:"brokerAddrs"`
	BrokerName  string           `json:"brokerName,omitempty"`
	Cluster     string           `json:"cluster,omitempty"`
}

// BrokerMemberGroupBody is the response to GET_BROKER_MEMBER_GROUP (901). The group is nil if the cluster does not exist.
type BrokerMemberGroupBody struct {
	BrokerMemberGroup *BrokerMemberGroup `json:"brokerMemberGroup"`
}
