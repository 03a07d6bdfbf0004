// Package metrics exposes the latest snapshot of each resource to Prometheus. A scrape queries
// neither the API server nor a database, and a deleted resource leaves no series behind.
package metrics

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

// Collector is a prometheus.Collector that holds one snapshot per resource. The zero value is ready
// for use. Set and Forget do nothing on a nil Collector.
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
		descriptions(warningMetrics, "namespace", "name", "reason", "severity"),
		descriptions(conditionMetrics, "namespace", "name", "condition"))
	slices.SortFunc(all, func(a, b Description) int { return strings.Compare(a.Name, b.Name) })
	return all
}

func descriptions[T any](metrics []metric[T], labels ...string) []Description {
	list := make([]Description, 0, len(metrics))
	for _, m := range metrics {
		kind := strings.ToLower(m.kind().ToDTO().String())
		list = append(list, Description{Name: prefix + m.name, Type: kind, Help: m.help, Labels: labels})
	}
	return list
}

// descriptors maps the name of each metric to its descriptor.
var descriptors = func() map[string]*prometheus.Desc {
	all := map[string]*prometheus.Desc{}
	for _, d := range Descriptions() {
		all[d.Name] = prometheus.NewDesc(d.Name, d.Help, d.Labels, nil)
	}
	return all
}()

// Describe implements prometheus.Collector.
func (*Collector) Describe(out chan<- *prometheus.Desc) {
	for _, descriptor := range descriptors {
		out <- descriptor
	}
}

// Collect implements prometheus.Collector.
func (c *Collector) Collect(out chan<- prometheus.Metric) {
	// Copy the map, so that a scrape does not block reconciles.
	c.mutex.RLock()
	snapshots := maps.Clone(c.snapshots)
	c.mutex.RUnlock()
	for resource, s := range snapshots {
		collect(out, resourceMetrics, s, resource.namespace, resource.name)
		if s.Table != nil {
			collect(out, tableMetrics, s.Table, resource.namespace, resource.name)
		}
		for _, transport := range s.Transports {
			collect(out, transportMetrics, &transport, resource.namespace, resource.name, transport.Name)
		}
		for _, w := range s.Warnings {
			collect(out, warningMetrics, &w, resource.namespace, resource.name, w.Reason, w.severity())
		}
		for condition, status := range s.Conditions {
			collect(out, conditionMetrics, &status, resource.namespace, resource.name, condition)
		}
	}
}

// collect sends one series for each metric whose value is known. The series share their label pairs, which
// would otherwise take about half of a scrape's memory.
func collect[T any](out chan<- prometheus.Metric, metrics []metric[T], subject *T, labels ...string) {
	pairs := prometheus.MakeLabelPairs(descriptors[prefix+metrics[0].name], labels)
	for _, m := range metrics {
		if value := m.value(subject); value != nil {
			out <- sample{descriptors[prefix+m.name], pairs, m.kind(), *value}
		}
	}
}

// sample is one value of a scrape. It implements prometheus.Metric.
type sample struct {
	descriptor *prometheus.Desc
	labels     []*dto.LabelPair
	kind       prometheus.ValueType
	value      float64
}

func (s sample) Desc() *prometheus.Desc { return s.descriptor }

func (s sample) Write(out *dto.Metric) error {
	out.Label = s.labels
	if s.kind == prometheus.CounterValue {
		out.Counter = &dto.Counter{Value: new(s.value)}
	} else {
		out.Gauge = &dto.Gauge{Value: new(s.value)}
	}
	return nil
}
