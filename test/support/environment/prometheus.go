package environment

import (
	"context"
	"fmt"
)

// DefineMonitoringKinds creates CRDs without a schema for the Prometheus Operator's kinds. It leaves existing
// CRDs unchanged.
func (e *Environment) DefineMonitoringKinds(ctx context.Context) error {
	const template = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: %[2]s.monitoring.coreos.com}
spec:
  group: monitoring.coreos.com
  scope: Namespaced
  names: {kind: %[1]s, plural: %[2]s}
  versions:
  - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}`
	for kind, plural := range map[string]string{
		"Prometheus": "prometheuses", "PrometheusRule": "prometheusrules", "ServiceMonitor": "servicemonitors",
	} {
		name := "crd/" + plural + ".monitoring.coreos.com"
		if _, err := e.Kubectl(ctx, "get", name); err == nil {
			continue
		}
		if _, err := e.KubectlWith(ctx, fmt.Sprintf(template, kind, plural), "create", "-f", "-"); err != nil {
			return err
		}
		if _, err := e.Kubectl(ctx, "wait", "--for=condition=Established", name); err != nil {
			return err
		}
	}
	return nil
}
