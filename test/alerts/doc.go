// Package alerts tests the alerts and the dashboard with promtool and the Prometheus query engine.
package alerts
