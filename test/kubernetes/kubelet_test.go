// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && linux

package kubernetes

import (
	"fmt"
	"log"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"
)

const nodeCount = 5

// kubelet stands in for the scheduler, and for the kubelets of all nodes.
type kubelet struct {
	images map[string]*image // The key is the name of the image in a pod.

	unschedulable sync.Map // The keys are namespaces whose new pods get no node.

	mu   sync.Mutex
	pods []*pod // all pods that were ever started, the oldest first
}

func startKubelet() (*kubelet, error) {
	k := &kubelet{images: map[string]*image{}}
	for tag, variable := range map[string]string{newTag: "E2E_IMAGE", releasedTag: "E2E_RELEASE_IMAGE"} {
		img, err := loadImage(os.Getenv(variable))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", variable, err)
		}
		k.images["goddard:"+tag] = img
	}
	for i := range nodeCount {
		node := fields{"metadata": fields{"name": fmt.Sprint("node-", i)}}
		if err := call(http.MethodPost, "/api/v1/nodes", node, nil); err != nil {
			return nil, err
		}
	}
	go k.run()
	return k, nil
}

func (k *kubelet) run() {
	known := map[string]*pod{} // The key is the UID.
	for range time.Tick(500 * time.Millisecond) {
		objects, err := list[*podObject]("/api/v1/pods")
		if err != nil {
			log.Printf("read the pods: %v", err)
		}
		for _, o := range objects {
			uid := o.Metadata.UID
			switch {
			case o.Spec.NodeName == "":
				if _, held := k.unschedulable.Load(o.Metadata.Namespace); !held {
					schedule(o)
				}
			case known[uid] == nil:
				known[uid] = k.start(o)
			case o.isDeleted():
				known[uid].terminate(time.Duration(*o.Metadata.DeletionGracePeriodSeconds) * time.Second)
			}
		}
	}
}

// schedule assigns the pod mq-N to node N, and any other pod to node 0.
func schedule(o *podObject) {
	number, _ := strconv.Atoi(strings.TrimPrefix(o.Metadata.Name, "mq-"))
	binding := fields{
		"metadata": fields{"name": o.Metadata.Name},
		"target":   fields{"name": fmt.Sprint("node-", number%nodeCount)},
	}
	if err := call(http.MethodPost, o.path()+"/binding", binding, nil); err != nil {
		log.Printf("schedule a pod: %v", err)
	}
}

func (k *kubelet) start(o *podObject) *pod {
	p := newPod(o)
	k.mu.Lock()
	k.pods = append(k.pods, p)
	k.mu.Unlock()
	go p.run(k.images)
	return p
}

// podsIn returns all pods that a namespace has ever had, the oldest first.
func (k *kubelet) podsIn(namespace string) []*pod {
	k.mu.Lock()
	defer k.mu.Unlock()
	var found []*pod
	for _, p := range k.pods {
		if p.Metadata.Namespace == namespace {
			found = append(found, p)
		}
	}
	return found
}
