// Package metrics exposes the latest snapshot of each resource to Prometheus. A scrape queries
// neither the API server nor a database, and a deleted resource leaves no series behind.
package metrics

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"
)

// Collector holds one snapshot per resource. The zero value is ready for use. Set and Forget do
// nothing on a nil Collector.
type Collector struct {
	mutex     sync.RWMutex
	snapshots map[key]*Snapshot
}

type key struct{ namespace, name string }

// Set replaces a resource's snapshot, which must not be changed afterwards.
func (c *Collector) Set(namespace, name string, snapshot *Snapshot) {
	if c == nil {
		return
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.snapshots == nil {
		c.snapshots = map[key]*Snapshot{}
	}
	c.snapshots[key{namespace, name}] = snapshot
}

// Forget drops a resource's series.
func (c *Collector) Forget(namespace, name string) {
	if c == nil {
		return
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	delete(c.snapshots, key{namespace, name})
}

// Description documents one metric.
type Description struct {
	Name, Type, Help string
	Labels           []string
}

// Descriptions returns the descriptions of all metrics, sorted by name.
func Descriptions() []Description {
	all := slices.Concat(
		descriptions(tableMetrics, "namespace", "name"),
		descriptions(resourceMetrics, "namespace", "name"),
		descriptions(transportMetrics, "namespace", "name", "transport"),
		descriptions(conditionMetrics, "namespace", "name", "condition"))
	slices.SortFunc(all, func(a, b Description) int { return strings.Compare(a.Name, b.Name) })
	return all
}

func descriptions[T any](metrics []metric[T], labels ...string) []Description {
	list := make([]Description, 0, len(metrics))
	for _, m := range metrics {
		kind := strings.ToLower(m.kind().String())
		list = append(list, Description{Name: prefix + m.name, Type: kind, Help: m.help, Labels: labels})
	}
	return list
}

// all yields the snapshots, sorted by namespace and name.
func (c *Collector) all() iter.Seq2[key, *Snapshot] {
	c.mutex.RLock()
	snapshots := maps.Clone(c.snapshots)
	c.mutex.RUnlock()
	order := slices.SortedFunc(maps.Keys(snapshots), func(a, b key) int {
		return cmp.Or(strings.Compare(a.namespace, b.namespace), strings.Compare(a.name, b.name))
	})
	return func(yield func(key, *Snapshot) bool) {
		for _, resource := range order {
			if !yield(resource, snapshots[resource]) {
				return
			}
		}
	}
}
