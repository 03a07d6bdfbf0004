apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: messaging-inbox-job-admission
  labels:
    app.kubernetes.io/name: messaging-inbox-operator
spec:
  failurePolicy: Fail
  # matchConstraints is atomic. Omitting its defaults causes server-side apply conflicts.
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
    - apiGroups: [batch]
      apiVersions: [v1]
      operations: [CREATE, UPDATE]
      resources: [jobs]
      scope: "*"
  matchConditions:
  # The pattern allows for a name prefix or suffix from kustomize.
  - name: by-the-manager
    expression: request.userInfo.username.matches("^system:serviceaccount:[^:]+:[^:]*messaging-inbox-manager[^:]*$")
  variables:
  - name: image
    expression: '"messaging-inbox-operator:dev"'
  - name: pod
    expression: object.spec.template.spec
  validations:
  - expression: >-
      object.metadata.?labels["app.kubernetes.io/managed-by"].orValue("") == "messaging-inbox-operator" &&
      "messaginginbox.dev/inbox-uid" in object.metadata.labels
    message: the manager's Jobs must have the managed-by and inbox-uid labels
  - expression: >-
      object.metadata.?ownerReferences.orValue([]).exists(o, o.kind == "MessagingInbox" && o.apiVersion.startsWith("messaginginbox.dev/"))
    message: the manager's Jobs must be owned by a MessagingInbox
  - expression: >-
      size(variables.pod.containers) == 1 && !has(variables.pod.initContainers) &&
      variables.pod.containers.all(c, c.image == variables.image && !has(c.command))
    messageExpression: >-
      "the manager's Jobs must have one container with the image " + variables.image + " and no command"
  - expression: >-
      !variables.pod.?hostNetwork.orValue(false) && !variables.pod.?hostPID.orValue(false) && !variables.pod.?hostIPC.orValue(false) &&
      !has(variables.pod.nodeName) &&
      variables.pod.containers.all(c, !c.?ports.orValue([]).exists(p, p.?hostPort.orValue(0) != 0))
    message: the manager's Jobs must not set host namespaces, host ports or nodeName
  # A mount at another path could replace the binary.
  - expression: >-
      variables.pod.?volumes.orValue([]).all(v, has(v.projected) &&
      v.projected.sources.all(s, has(s.secret) && size(s.secret.?items.orValue([])) > 0)) &&
      variables.pod.containers.all(c, c.?volumeMounts.orValue([]).all(m, m.mountPath == "/etc/inbox/secrets"))
    message: the manager's Jobs may mount only named keys of Secrets, at /etc/inbox/secrets
  - expression: variables.pod.?automountServiceAccountToken.orValue(true) == false
    message: the manager's Jobs must not mount a ServiceAccount token
  - expression: >-
      variables.pod.?securityContext.runAsNonRoot.orValue(false) &&
      variables.pod.?securityContext.seccompProfile.type.orValue("") == "RuntimeDefault" && variables.pod.containers.all(c,
      c.?securityContext.allowPrivilegeEscalation.orValue(true) == false && !c.?securityContext.privileged.orValue(false) &&
      c.?securityContext.readOnlyRootFilesystem.orValue(false) && c.?securityContext.capabilities.drop.orValue([]) == ["ALL"] &&
      !has(c.securityContext.capabilities.add))
    message: the manager's Jobs must have a restricted security context
  - expression: >-
      variables.pod.containers.all(c, !has(c.securityContext.runAsNonRoot) && !has(c.securityContext.runAsUser) &&
      !has(c.securityContext.seccompProfile) && !has(c.securityContext.procMount))
    message: the manager's Jobs must not override the pod's security context in a container
  - expression: >-
      variables.pod.containers.all(c, !has(c.lifecycle) && !has(c.livenessProbe) && !has(c.readinessProbe) &&
      !has(c.startupProbe) && !has(c.envFrom))
    message: the manager's Jobs must not use lifecycle hooks, probes or envFrom
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: messaging-inbox-job-admission
  labels:
    app.kubernetes.io/name: messaging-inbox-operator
spec:
  policyName: messaging-inbox-job-admission
  validationActions: [Deny]
