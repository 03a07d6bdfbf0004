---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: messaginginboxes.messaginginbox.dev
spec:
  group: messaginginbox.dev
  names:
    categories:
    - messaging
    kind: MessagingInbox
    listKind: MessagingInboxList
    plural: messaginginboxes
    shortNames:
    - inbox
    singular: messaginginbox
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      type: string
    - jsonPath: .status.conditions[?(@.type=="PruningHealthy")].reason
      name: Pruning
      type: string
    - jsonPath: .status.conditions[?(@.type=="RecordsRenewed")].reason
      name: Renewal
      type: string
    - jsonPath: .status.renewal.lastScan
      name: Last-Scan
      type: date
    - jsonPath: .status.warningReason
      name: Warning
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .status.retention.required
      name: Required
      priority: 1
      type: string
    - jsonPath: .status.retention.applicationPeriod
      name: App-Period
      priority: 1
      type: string
    - jsonPath: .status.retention.pruneAfter
      name: Prune-After
      priority: 1
      type: string
    - jsonPath: .status.table.rows
      name: Rows
      priority: 1
      type: integer
    - jsonPath: .status.pruning.nextRun
      name: Next-Prune
      priority: 1
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Message
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          MessagingInbox manages one consumer inbox. The operator maintains the table's schema, keeps
          inbox records while their messages can be redelivered, and prunes them afterwards.
        properties:
          apiVersion:
            description: |-
              APIVersion defines the versioned schema of this representation of an object.
              Servers should convert recognized schemas to the latest internal value, and
              may reject unrecognized values.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#resources
            type: string
          kind:
            description: |-
              Kind is a string value representing the REST resource this object represents.
              Servers may infer this from the endpoint the client submits requests to.
              Cannot be updated.
              In CamelCase.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#types-kinds
            type: string
          metadata:
            type: object
          spec:
            description: spec is the desired state of the inbox.
            properties:
              businessKeys:
                description: |-
                  businessKeys are unique keys of the application's tables. They stop two different messages from
                  doing the same work twice, which the inbox cannot detect.
                items:
                  description: BusinessKey is a unique key of one of the application's
                    tables.
                  properties:
                    columns:
                      description: columns of the key, in any order.
                      items:
                        description: |-
                          Identifier is the name of a PostgreSQL object: 1 to 63 bytes, no NUL. Any
                          other character is allowed, because the operator always quotes names.
                        maxLength: 63
                        minLength: 1
                        type: string
                        x-kubernetes-validations:
                        - message: a PostgreSQL identifier has at most 63 bytes
                          rule: size(bytes(self)) <= 63
                        - message: a PostgreSQL identifier cannot contain a NUL character
                          rule: '!self.contains(''\u0000'')'
                      maxItems: 32
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: set
                    table:
                      description: table of the key, in spec.database.schema.
                      maxLength: 63
                      minLength: 1
                      type: string
                      x-kubernetes-validations:
                      - message: a PostgreSQL identifier has at most 63 bytes
                        rule: size(bytes(self)) <= 63
                      - message: a PostgreSQL identifier cannot contain a NUL character
                        rule: '!self.contains(''\u0000'')'
                  required:
                  - columns
                  - table
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
              database:
                description: |-
                  database configures the connections to the database that holds the inbox and the handlers'
                  data.
                properties:
                  caSecretRef:
                    description: |-
                      caSecretRef names a PEM bundle of the CAs that verify the server's certificate (default key:
                      ca.crt). It enables verification and overrides the URL's sslrootcert. Default: the system's CAs.
                    properties:
                      key:
                        description: key within the Secret. The default depends on
                          the referencing field.
                        maxLength: 253
                        minLength: 1
                        type: string
                      name:
                        description: name of the Secret.
                        maxLength: 253
                        minLength: 1
                        type: string
                    required:
                    - name
                    type: object
                    x-kubernetes-validations:
                    - message: must refer to a Secret; put the URL in that Secret
                      rule: '!self.name.contains(''/'') && (!has(self.key) || !self.key.contains(''/''))'
                  clientCertificateSecretRef:
                    description: |-
                      clientCertificateSecretRef names the client certificate for a server that requires one
                      and implies TLS. If it is set and the Secret of another role has tls.crt and tls.key, that role
                      uses those instead.
                    properties:
                      name:
                        description: name of the Secret.
                        maxLength: 253
                        minLength: 1
                        type: string
                    required:
                    - name
                    type: object
                  handlerSecretRefs:
                    description: |-
                      handlerSecretRefs name the credentials that the message handlers use for writes. The
                      inbox only works if each of them connects to the inbox's database.
                    items:
                      description: SecretKeyReference names a Secret in the resource's
                        namespace, and optionally one of its keys.
                      properties:
                        key:
                          description: key within the Secret. The default depends
                            on the referencing field.
                          maxLength: 253
                          minLength: 1
                          type: string
                        name:
                          description: name of the Secret.
                          maxLength: 253
                          minLength: 1
                          type: string
                      required:
                      - name
                      type: object
                      x-kubernetes-validations:
                      - message: must refer to a Secret; put the URL in that Secret
                        rule: '!self.name.contains(''/'') && (!has(self.key) || !self.key.contains(''/''))'
                    maxItems: 32
                    type: array
                    x-kubernetes-list-type: atomic
                  host:
                    description: |-
                      host is the server, as host or host:port, for Secrets that name none. It never overrides a
                      Secret, and passwords are never sent to it in clear text.
                    maxLength: 259
                    pattern: ^([A-Za-z0-9._-]+|\[[0-9A-Fa-f:.]+\])(:[0-9]{1,5})?$
                    type: string
                  migrationSecretRef:
                    description: |-
                      migrationSecretRef names the credentials of a role that may change the schema.
                      Default: secretRef.
                    properties:
                      key:
                        description: key within the Secret. The default depends on
                          the referencing field.
                        maxLength: 253
                        minLength: 1
                        type: string
                      name:
                        description: name of the Secret.
                        maxLength: 253
                        minLength: 1
                        type: string
                    required:
                    - name
                    type: object
                    x-kubernetes-validations:
                    - message: must refer to a Secret; put the URL in that Secret
                      rule: '!self.name.contains(''/'') && (!has(self.key) || !self.key.contains(''/''))'
                  name:
                    description: |-
                      name is the database, for Secrets that name none. If all roles use one Secret and it names a
                      database, the two must match.
                    maxLength: 63
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: a PostgreSQL identifier has at most 63 bytes
                      rule: size(bytes(self)) <= 63
                    - message: a PostgreSQL identifier cannot contain a NUL character
                      rule: '!self.contains(''\u0000'')'
                  pruningSecretRef:
                    description: |-
                      pruningSecretRef names the credentials of the role that prunes and renews records, and
                      writes the lease row. It needs SELECT, INSERT, UPDATE and DELETE on the inbox table.
                      Default: secretRef.
                    properties:
                      key:
                        description: key within the Secret. The default depends on
                          the referencing field.
                        maxLength: 253
                        minLength: 1
                        type: string
                      name:
                        description: name of the Secret.
                        maxLength: 253
                        minLength: 1
                        type: string
                    required:
                    - name
                    type: object
                    x-kubernetes-validations:
                    - message: must refer to a Secret; put the URL in that Secret
                      rule: '!self.name.contains(''/'') && (!has(self.key) || !self.key.contains(''/''))'
                  schema:
                    description: |-
                      schema is the PostgreSQL schema of the inbox table and the business keys. Default: the schema in
                      which the search_path of secretRef's connection finds the table, or else its current schema.
                    maxLength: 63
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: a PostgreSQL identifier has at most 63 bytes
                      rule: size(bytes(self)) <= 63
                    - message: a PostgreSQL identifier cannot contain a NUL character
                      rule: '!self.contains(''\u0000'')'
                  secretRef:
                    description: |-
                      secretRef names the Secret with the credentials. If key is set, its value is a Doctrine
                      DATABASE_URL or a libpq URL. Otherwise the URL is read from DATABASE_URL, url, uri or
                      database-url. Without any of these, the keys are host (or endpoint), port, dbname (or database),
                      username (or user) and password. The Secrets of the other roles have the same format.
                    properties:
                      key:
                        description: key within the Secret. The default depends on
                          the referencing field.
                        maxLength: 253
                        minLength: 1
                        type: string
                      name:
                        description: name of the Secret.
                        maxLength: 253
                        minLength: 1
                        type: string
                    required:
                    - name
                    type: object
                    x-kubernetes-validations:
                    - message: must refer to a Secret; put the URL in that Secret
                      rule: '!self.name.contains(''/'') && (!has(self.key) || !self.key.contains(''/''))'
                  sslMode:
                    description: 'sslMode is the minimum sslmode of every role. Default:
                      the URL''s sslmode, or prefer.'
                    enum:
                    - require
                    - verify-full
                    type: string
                required:
                - secretRef
                type: object
              discardsFailedMessages:
                description: |-
                  discardsFailedMessages declares that messages are discarded after their last retry, except on
                  transports that set failureTransport. If neither is set, the redelivery window is unknown and
                  no retention is safe.
                type: boolean
              job:
                description: |-
                  job configures the pods of the pruning and migration Jobs. The operator's --job-defaults flag
                  sets defaults for all resources.
                properties:
                  imagePullSecrets:
                    description: imagePullSecrets of the pod.
                    items:
                      description: |-
                        LocalObjectReference contains enough information to let you locate the
                        referenced object inside the same namespace.
                      properties:
                        name:
                          default: ""
                          description: |-
                            Name of the referent.
                            This field is effectively required, but due to backwards compatibility is
                            allowed to be empty. Instances of this type with an empty value here are
                            almost certainly wrong.
                            More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names
                          type: string
                      type: object
                      x-kubernetes-map-type: atomic
                    maxItems: 16
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                  nodeAffinity:
                    description: nodeAffinity of the pod.
                    properties:
                      preferredDuringSchedulingIgnoredDuringExecution:
                        description: preferredDuringSchedulingIgnoredDuringExecution
                          ranks those nodes by the sum of their weights.
                        items:
                          description: NodePreference gives a weight to some nodes.
                          properties:
                            preference:
                              description: preference selects the nodes.
                              properties:
                                matchExpressions:
                                  description: A list of node selector requirements
                                    by node's labels.
                                  items:
                                    description: |-
                                      A node selector requirement is a selector that contains values, a key, and an operator
                                      that relates the key and values.
                                    properties:
                                      key:
                                        description: The label key that the selector
                                          applies to.
                                        type: string
                                      operator:
                                        description: |-
                                          Represents a key's relationship to a set of values.
                                          Valid operators are In, NotIn, Exists, DoesNotExist. Gt, and Lt.
                                        type: string
                                      values:
                                        description: |-
                                          An array of string values. If the operator is In or NotIn,
                                          the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                          the values array must be empty. If the operator is Gt or Lt, the values
                                          array must have a single element, which will be interpreted as an integer.
                                          This array is replaced during a strategic merge patch.
                                        items:
                                          type: string
                                        type: array
                                        x-kubernetes-list-type: atomic
                                    required:
                                    - key
                                    - operator
                                    type: object
                                  type: array
                                  x-kubernetes-list-type: atomic
                                matchFields:
                                  description: A list of node selector requirements
                                    by node's fields.
                                  items:
                                    description: |-
                                      A node selector requirement is a selector that contains values, a key, and an operator
                                      that relates the key and values.
                                    properties:
                                      key:
                                        description: The label key that the selector
                                          applies to.
                                        type: string
                                      operator:
                                        description: |-
                                          Represents a key's relationship to a set of values.
                                          Valid operators are In, NotIn, Exists, DoesNotExist. Gt, and Lt.
                                        type: string
                                      values:
                                        description: |-
                                          An array of string values. If the operator is In or NotIn,
                                          the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                          the values array must be empty. If the operator is Gt or Lt, the values
                                          array must have a single element, which will be interpreted as an integer.
                                          This array is replaced during a strategic merge patch.
                                        items:
                                          type: string
                                        type: array
                                        x-kubernetes-list-type: atomic
                                    required:
                                    - key
                                    - operator
                                    type: object
                                  type: array
                                  x-kubernetes-list-type: atomic
                              type: object
                              x-kubernetes-map-type: atomic
                            weight:
                              description: weight of the nodes that match.
                              format: int32
                              maximum: 100
                              minimum: 1
                              type: integer
                          required:
                          - preference
                          - weight
                          type: object
                        maxItems: 64
                        type: array
                        x-kubernetes-list-type: atomic
                      requiredDuringSchedulingIgnoredDuringExecution:
                        description: requiredDuringSchedulingIgnoredDuringExecution
                          selects the nodes on which the pod may run.
                        properties:
                          nodeSelectorTerms:
                            description: Required. A list of node selector terms.
                              The terms are ORed.
                            items:
                              description: |-
                                A null or empty node selector term matches no objects. The requirements of
                                them are ANDed.
                                The TopologySelectorTerm type implements a subset of the NodeSelectorTerm.
                              properties:
                                matchExpressions:
                                  description: A list of node selector requirements
                                    by node's labels.
                                  items:
                                    description: |-
                                      A node selector requirement is a selector that contains values, a key, and an operator
                                      that relates the key and values.
                                    properties:
                                      key:
                                        description: The label key that the selector
                                          applies to.
                                        type: string
                                      operator:
                                        description: |-
                                          Represents a key's relationship to a set of values.
                                          Valid operators are In, NotIn, Exists, DoesNotExist. Gt, and Lt.
                                        type: string
                                      values:
                                        description: |-
                                          An array of string values. If the operator is In or NotIn,
                                          the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                          the values array must be empty. If the operator is Gt or Lt, the values
                                          array must have a single element, which will be interpreted as an integer.
                                          This array is replaced during a strategic merge patch.
                                        items:
                                          type: string
                                        type: array
                                        x-kubernetes-list-type: atomic
                                    required:
                                    - key
                                    - operator
                                    type: object
                                  type: array
                                  x-kubernetes-list-type: atomic
                                matchFields:
                                  description: A list of node selector requirements
                                    by node's fields.
                                  items:
                                    description: |-
                                      A node selector requirement is a selector that contains values, a key, and an operator
                                      that relates the key and values.
                                    properties:
                                      key:
                                        description: The label key that the selector
                                          applies to.
                                        type: string
                                      operator:
                                        description: |-
                                          Represents a key's relationship to a set of values.
                                          Valid operators are In, NotIn, Exists, DoesNotExist. Gt, and Lt.
                                        type: string
                                      values:
                                        description: |-
                                          An array of string values. If the operator is In or NotIn,
                                          the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                          the values array must be empty. If the operator is Gt or Lt, the values
                                          array must have a single element, which will be interpreted as an integer.
                                          This array is replaced during a strategic merge patch.
                                        items:
                                          type: string
                                        type: array
                                        x-kubernetes-list-type: atomic
                                    required:
                                    - key
                                    - operator
                                    type: object
                                  type: array
                                  x-kubernetes-list-type: atomic
                              type: object
                              x-kubernetes-map-type: atomic
                            type: array
                            x-kubernetes-list-type: atomic
                        required:
                        - nodeSelectorTerms
                        type: object
                        x-kubernetes-map-type: atomic
                    type: object
                  nodeSelector:
                    additionalProperties:
                      type: string
                    description: nodeSelector of the pod.
                    type: object
                  podAnnotations:
                    additionalProperties:
                      type: string
                    description: podAnnotations are added to the pod.
                    type: object
                  podLabels:
                    additionalProperties:
                      type: string
                    description: |-
                      podLabels are added to the Job and its pod. Of the operator's own labels, they can replace only
                      app.kubernetes.io/name.
                    type: object
                  resources:
                    description: |-
                      resources of the pod's container. They are merged key by key with the defaults: requests of
                      10m CPU and 32Mi memory, and limits of 1 CPU and 128Mi memory.
                    properties:
                      limits:
                        additionalProperties:
                          allOf:
                          - pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                          - pattern: ^[0-9]+([.][0-9]+)?([numkMGTPE]|[KMGTPE]i)?$
                          anyOf:
                          - type: integer
                          - type: string
                          description: Quantity is a non-negative number with an optional
                            suffix, such as 20Gi, 100m or 1.5.
                          maxLength: 32
                          x-kubernetes-int-or-string: true
                          x-kubernetes-validations:
                          - message: must not be negative
                            rule: type(self) != int || self >= 0
                        description: limits are the maximum resources that the container
                          may use.
                        maxProperties: 16
                        type: object
                      requests:
                        additionalProperties:
                          allOf:
                          - pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                          - pattern: ^[0-9]+([.][0-9]+)?([numkMGTPE]|[KMGTPE]i)?$
                          anyOf:
                          - type: integer
                          - type: string
                          description: Quantity is a non-negative number with an optional
                            suffix, such as 20Gi, 100m or 1.5.
                          maxLength: 32
                          x-kubernetes-int-or-string: true
                          x-kubernetes-validations:
                          - message: must not be negative
                            rule: type(self) != int || self >= 0
                        description: requests are the resources reserved for the container.
                        maxProperties: 16
                        type: object
                    type: object
                  serviceAccountName:
                    description: 'serviceAccountName of the pod. Its token is never
                      mounted. Default: default.'
                    maxLength: 253
                    pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*)?$
                    type: string
                  tolerations:
                    description: tolerations of the pod.
                    items:
                      description: |-
                        The pod this Toleration is attached to tolerates any taint that matches
                        the triple <key,value,effect> using the matching operator <operator>.
                      properties:
                        effect:
                          description: |-
                            Effect indicates the taint effect to match. Empty means match all taint effects.
                            When specified, allowed values are NoSchedule, PreferNoSchedule and NoExecute.
                          type: string
                        key:
                          description: |-
                            Key is the taint key that the toleration applies to. Empty means match all taint keys.
                            If the key is empty, operator must be Exists; this combination means to match all values and all keys.
                          type: string
                        operator:
                          description: |-
                            Operator represents a key's relationship to the value.
                            Valid operators are Exists, Equal, Lt, and Gt. Defaults to Equal.
                            Exists is equivalent to wildcard for value, so that a pod can
                            tolerate all taints of a particular category.
                            Lt and Gt perform numeric comparisons (requires feature gate TaintTolerationComparisonOperators).
                          type: string
                        tolerationSeconds:
                          description: |-
                            TolerationSeconds represents the period of time the toleration (which must be
                            of effect NoExecute, otherwise this field is ignored) tolerates the taint. By default,
                            it is not set, which means tolerate the taint forever (do not evict). Zero and
                            negative values will be treated as 0 (evict immediately) by the system.
                          format: int64
                          type: integer
                        value:
                          description: |-
                            Value is the taint value the toleration matches to.
                            If the operator is Exists, the value should be empty, otherwise just a regular string.
                          type: string
                      type: object
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: atomic
                type: object
              migration:
                default: {}
                description: migration configures the table's migrations.
                properties:
                  approvedPlan:
                    description: |-
                      approvedPlan is the digest of the plan that may be applied under policy Plan: the
                      value of status.schema.plan.digest.
                    pattern: ^sha256:[0-9a-f]{64}$
                    type: string
                  policy:
                    default: Apply
                    description: |-
                      policy is Apply (the operator applies its additive plan), Plan (it waits for
                      approvedPlan) or Verify (the application's migrations own the table). Default: Apply.
                    enum:
                    - Apply
                    - Plan
                    - Verify
                    type: string
                type: object
              pruning:
                default: {}
                description: pruning configures the deletion of expired records.
                properties:
                  maxDuration:
                    default: 10m
                    description: |-
                      maxDuration is the time limit of one run. The next run deletes any remaining records.
                      Default: 10m.
                    maxLength: 40
                    type: string
                    x-kubernetes-validations:
                    - message: maxDuration must be from 1s to 24h
                      rule: 'self.contains(''d'') ? self == ''1d'' : duration(self)
                        >= duration(''1s'') && duration(self) <= duration(''24h'')'
                    - message: must be a duration such as 90s, 15m, 36h, 1d12h or
                        365d
                      rule: 'self.matches(''^(0d|[1-9][0-9]{0,4}d([0-9]{1,4}([.][0-9]{1,9})?[hms]){0,3})$'')
                        || (self.matches(''^([0-9]+([.][0-9]+)?(ns|us|ms|s|m|h))+$'')
                        ? duration(self) >= duration(''0s'') : false)'
                  maxReplicaLag:
                    description: |-
                      maxReplicaLag pauses a run while a streaming replica lags by more than this duration. By
                      default, replica lag is not checked.
                    maxLength: 40
                    type: string
                    x-kubernetes-validations:
                    - message: 'maxReplicaLag must be more than 0s: omit it to ignore
                        replication lag'
                      rule: 'self.contains(''d'') ? self != ''0d'' : duration(self)
                        > duration(''0s'')'
                    - message: must be a duration such as 90s, 15m, 36h, 1d12h or
                        365d
                      rule: 'self.matches(''^(0d|[1-9][0-9]{0,4}d([0-9]{1,4}([.][0-9]{1,9})?[hms]){0,3})$'')
                        || (self.matches(''^([0-9]+([.][0-9]+)?(ns|us|ms|s|m|h))+$'')
                        ? duration(self) >= duration(''0s'') : false)'
                  schedule:
                    default: H * * * *
                    description: |-
                      schedule of the pruning Jobs: a five-field cron expression or a descriptor such as @hourly. H
                      in the minute or hour field is replaced with a number derived from the resource's name, which
                      staggers the Jobs of different resources. For example, H/15 * * * * runs every 15 minutes.
                      Default: H * * * *.
                    maxLength: 100
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: must be a cron expression of five fields, such as H/15
                        * * * *, or one of @hourly, @daily, @weekly, @monthly, @yearly;
                        the time zone has its own field
                      rule: self.matches('^(@(yearly|annually|monthly|weekly|daily|midnight|hourly)|[0-9A-Za-z*/,?-]+(
                        +[0-9A-Za-z*/,?-]+){4})$')
                  suspend:
                    description: suspend stops deletion. Jobs still renew the records
                      of waiting messages.
                    type: boolean
                  timeZone:
                    default: UTC
                    description: 'timeZone of the schedule: an IANA name. Default:
                      UTC.'
                    maxLength: 64
                    minLength: 1
                    type: string
                type: object
              redelivery:
                default: {}
                description: redelivery describes the workers of all transports.
                properties:
                  lostAcks:
                    default: 1
                    description: |-
                      lostAcks is the number of lost acknowledgements that the window allows for, per message and
                      transport. Default: 1.
                    format: int32
                    maximum: 1000
                    minimum: 1
                    type: integer
                  maxDowntime:
                    default: 24h
                    description: |-
                      maxDowntime is the longest worker outage, including the time to drain the backlog. Nothing
                      checks this value against a broker. Default: 24h.
                    maxLength: 40
                    type: string
                    x-kubernetes-validations:
                    - message: must be a duration such as 90s, 15m, 36h, 1d12h or
                        365d
                      rule: 'self.matches(''^(0d|[1-9][0-9]{0,4}d([0-9]{1,4}([.][0-9]{1,9})?[hms]){0,3})$'')
                        || (self.matches(''^([0-9]+([.][0-9]+)?(ns|us|ms|s|m|h))+$'')
                        ? duration(self) >= duration(''0s'') : false)'
                  maxHandlerTime:
                    default: 60s
                    description: |-
                      maxHandlerTime is the longest time from receiving a message to finishing its handling. It
                      includes any stall before the worker checks the inbox. Default: 60s.
                    maxLength: 40
                    type: string
                    x-kubernetes-validations:
                    - message: must be a duration such as 90s, 15m, 36h, 1d12h or
                        365d
                      rule: 'self.matches(''^(0d|[1-9][0-9]{0,4}d([0-9]{1,4}([.][0-9]{1,9})?[hms]){0,3})$'')
                        || (self.matches(''^([0-9]+([.][0-9]+)?(ns|us|ms|s|m|h))+$'')
                        ? duration(self) >= duration(''0s'') : false)'
                  maxWorkerHang:
                    default: 2h
                    description: 'maxWorkerHang is the longest time until a hung or
                      disconnected worker is killed. Default: 2h.'
                    maxLength: 40
                    type: string
                    x-kubernetes-validations:
                    - message: must be a duration such as 90s, 15m, 36h, 1d12h or
                        365d
                      rule: 'self.matches(''^(0d|[1-9][0-9]{0,4}d([0-9]{1,4}([.][0-9]{1,9})?[hms]){0,3})$'')
                        || (self.matches(''^([0-9]+([.][0-9]+)?(ns|us|ms|s|m|h))+$'')
                        ? duration(self) >= duration(''0s'') : false)'
                type: object
              retention:
                description: retention configures how long records are kept. Its applicationPeriod
                  is required.
                properties:
                  applicationPeriod:
                    description: |-
                      applicationPeriod is required. It must equal Symfony's inbox.retention, the age at which the
                      application itself deletes records, which is 7d unless it was changed. The shorter of period and
                      applicationPeriod protects a record.
                    maxLength: 40
                    type: string
                    x-kubernetes-validations:
                    - message: must be a duration such as 90s, 15m, 36h, 1d12h or
                        365d
                      rule: 'self.matches(''^(0d|[1-9][0-9]{0,4}d([0-9]{1,4}([.][0-9]{1,9})?[hms]){0,3})$'')
                        || (self.matches(''^([0-9]+([.][0-9]+)?(ns|us|ms|s|m|h))+$'')
                        ? duration(self) >= duration(''0s'') : false)'
                  marginPercent:
                    default: 10
                    description: 'marginPercent is added to the required window before
                      the period is compared with it. Default: 10.'
                    format: int32
                    maximum: 1000
                    minimum: 0
                    type: integer
                  period:
                    description: |-
                      period for which a record is kept, counted from handled_at. If unset, records are pruned 6h (at
                      most a quarter) before applicationPeriod, but never while they are required. Set a shorter period to
                      keep the table small, once every failure queue is declared and inbox lint -f runs in every deployment.
                    maxLength: 40
                    type: string
                    x-kubernetes-validations:
                    - message: must be a duration such as 90s, 15m, 36h, 1d12h or
                        365d
                      rule: 'self.matches(''^(0d|[1-9][0-9]{0,4}d([0-9]{1,4}([.][0-9]{1,9})?[hms]){0,3})$'')
                        || (self.matches(''^([0-9]+([.][0-9]+)?(ns|us|ms|s|m|h))+$'')
                        ? duration(self) >= duration(''0s'') : false)'
                type: object
              suspend:
                description: |-
                  suspend stops migrations, deletion and renewal, so Symfony may delete the records of
                  waiting messages. The operator still reads the table.
                  To stop only deletion, use pruning.suspend.
                type: boolean
              table:
                default: {}
                description: table names the inbox table.
                properties:
                  name:
                    default: messenger_inbox
                    description: |-
                      name of the table, without its schema. To select a schema, set spec.database.schema.
                      Default: messenger_inbox.
                    maxLength: 63
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: must not include a schema; set spec.database.schema
                        instead
                      rule: '!self.contains(''.'')'
                    - message: a PostgreSQL identifier has at most 63 bytes
                      rule: size(bytes(self)) <= 63
                    - message: a PostgreSQL identifier cannot contain a NUL character
                      rule: '!self.contains(''\u0000'')'
                  owner:
                    description: |-
                      owner is the role to which the operator assigns the table when it creates it. Set it if the
                      login roles are temporary, as with Vault. They must be members of this role.
                    maxLength: 63
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: a PostgreSQL identifier has at most 63 bytes
                      rule: size(bytes(self)) <= 63
                    - message: a PostgreSQL identifier cannot contain a NUL character
                      rule: '!self.contains(''\u0000'')'
                type: object
              transports:
                description: |-
                  transports lists the transports that use the inbox, with their outboxes and failure
                  transports.
                items:
                  description: Transport declares one transport.
                  properties:
                    batchHandlers:
                      description: |-
                        batchHandlers declares that this transport uses batch handlers. Symfony does not record their
                        messages, and the inbox's transaction can lose their work, so use a transport without an inbox.
                      type: boolean
                    dispatchesAfterCurrentBus:
                      description: |-
                        dispatchesAfterCurrentBus lists the transports to which this transport's handlers dispatch
                        with DispatchAfterCurrentBusStamp. Each needs an outbox.
                      items:
                        description: TransportName is the name of a transport as Symfony
                          records it.
                        maxLength: 190
                        minLength: 1
                        pattern: ^[^\x00-\x1f\x7f-\x9f]+$
                        type: string
                      maxItems: 32
                      type: array
                      x-kubernetes-list-type: set
                    failureTransport:
                      description: |-
                        failureTransport receives messages whose retries are exhausted. It can have its own
                        failureTransport, in which case the window covers the whole chain.
                      maxLength: 190
                      minLength: 1
                      pattern: ^[^\x00-\x1f\x7f-\x9f]+$
                      type: string
                    inbox:
                      default: true
                      description: 'inbox declares whether the application records
                        this transport''s handled messages. Default: true.'
                      type: boolean
                    name:
                      description: name of the transport, as in the application's
                        configuration.
                      maxLength: 190
                      minLength: 1
                      pattern: ^[^\x00-\x1f\x7f-\x9f]+$
                      type: string
                    outbox:
                      description: |-
                        outbox is the transport that stores this transport's messages in the sender's transaction
                        until a relay publishes them.
                      maxLength: 190
                      minLength: 1
                      pattern: ^[^\x00-\x1f\x7f-\x9f]+$
                      type: string
                    queue:
                      description: |-
                        queue says where the messages of a doctrine or redis transport wait. Without it, a doctrine
                        transport is expected in the table messenger_messages of the inbox's database, and a redis
                        transport is not scanned.
                      properties:
                        caSecretRef:
                          description: |-
                            caSecretRef names a PEM bundle of the CAs that verify the server's certificate (default key:
                            ca.crt). Default: the system's CAs. For a database, the default is spec.database.caSecretRef,
                            unless the URL sets sslrootcert or sslmode=disable. With a CA, a Redis URL must enable TLS.
                          properties:
                            key:
                              description: key within the Secret. The default depends
                                on the referencing field.
                              maxLength: 253
                              minLength: 1
                              type: string
                            name:
                              description: name of the Secret.
                              maxLength: 253
                              minLength: 1
                              type: string
                          required:
                          - name
                          type: object
                          x-kubernetes-validations:
                          - message: must refer to a Secret; put the URL in that Secret
                            rule: '!self.name.contains(''/'') && (!has(self.key) ||
                              !self.key.contains(''/''))'
                        clientCertificateSecretRef:
                          description: |-
                            clientCertificateSecretRef names the client certificate for a server that requires one. It has
                            no effect on a Redis URL without TLS, or on a queue that uses the inbox's connection.
                          properties:
                            name:
                              description: name of the Secret.
                              maxLength: 253
                              minLength: 1
                              type: string
                          required:
                          - name
                          type: object
                        name:
                          description: |-
                            name is the queue_name of a doctrine transport, or the stream of a redis transport. Default: the
                            value in the URL, or Symfony's default. If the stream is Symfony's default, messages, you must
                            name it here, because that stream is usually the work queue.
                          maxLength: 255
                          type: string
                        secretRef:
                          description: |-
                            secretRef names the queue's URL (default key: url): the DSN of a redis transport, or the database
                            URL of a doctrine transport outside the inbox's database. Redis sentinels use the keys
                            sentinel-username and sentinel-password, if present.
                          properties:
                            key:
                              description: key within the Secret. The default depends
                                on the referencing field.
                              maxLength: 253
                              minLength: 1
                              type: string
                            name:
                              description: name of the Secret.
                              maxLength: 253
                              minLength: 1
                              type: string
                          required:
                          - name
                          type: object
                          x-kubernetes-validations:
                          - message: must refer to a Secret; put the URL in that Secret
                            rule: '!self.name.contains(''/'') && (!has(self.key) ||
                              !self.key.contains(''/''))'
                        table:
                          description: |-
                            table of a doctrine transport, as table or schema.table. The schema is required if the name
                            exists in several schemas. Default: the value in the URL, or messenger_messages.
                          maxLength: 63
                          minLength: 1
                          type: string
                          x-kubernetes-validations:
                          - message: a PostgreSQL identifier has at most 63 bytes
                            rule: size(bytes(self)) <= 63
                          - message: a PostgreSQL identifier cannot contain a NUL
                              character
                            rule: '!self.contains(''\u0000'')'
                      type: object
                    redelivery:
                      description: redelivery holds the settings that determine how
                        late a message can be redelivered.
                      properties:
                        checkDelayedInterval:
                          description: |-
                            checkDelayedInterval is the option check_delayed_interval of a doctrine
                            transport on PostgreSQL; 0s when it polls without LISTEN. Default: 60s.
                          maxLength: 40
                          type: string
                          x-kubernetes-validations:
                          - message: must be a duration such as 90s, 15m, 36h, 1d12h
                              or 365d
                            rule: 'self.matches(''^(0d|[1-9][0-9]{0,4}d([0-9]{1,4}([.][0-9]{1,9})?[hms]){0,3})$'')
                              || (self.matches(''^([0-9]+([.][0-9]+)?(ns|us|ms|s|m|h))+$'')
                              ? duration(self) >= duration(''0s'') : false)'
                        claimInterval:
                          description: 'claimInterval is the option claim_interval
                            of a redis transport. Default: 60s.'
                          maxLength: 40
                          type: string
                          x-kubernetes-validations:
                          - message: must be a duration such as 90s, 15m, 36h, 1d12h
                              or 365d
                            rule: 'self.matches(''^(0d|[1-9][0-9]{0,4}d([0-9]{1,4}([.][0-9]{1,9})?[hms]){0,3})$'')
                              || (self.matches(''^([0-9]+([.][0-9]+)?(ns|us|ms|s|m|h))+$'')
                              ? duration(self) >= duration(''0s'') : false)'
                        consumerTimeout:
                          description: 'consumerTimeout is RabbitMQ''s consumer_timeout.
                            Default: 30m.'
                          maxLength: 40
                          type: string
                          x-kubernetes-validations:
                          - message: must be a duration such as 90s, 15m, 36h, 1d12h
                              or 365d
                            rule: 'self.matches(''^(0d|[1-9][0-9]{0,4}d([0-9]{1,4}([.][0-9]{1,9})?[hms]){0,3})$'')
                              || (self.matches(''^([0-9]+([.][0-9]+)?(ns|us|ms|s|m|h))+$'')
                              ? duration(self) >= duration(''0s'') : false)'
                        heartbeat:
                          description: 'heartbeat is the option heartbeat of an amqp
                            transport; 0s means none. Default: 0s.'
                          maxLength: 40
                          type: string
                          x-kubernetes-validations:
                          - message: must be a duration such as 90s, 15m, 36h, 1d12h
                              or 365d
                            rule: 'self.matches(''^(0d|[1-9][0-9]{0,4}d([0-9]{1,4}([.][0-9]{1,9})?[hms]){0,3})$'')
                              || (self.matches(''^([0-9]+([.][0-9]+)?(ns|us|ms|s|m|h))+$'')
                              ? duration(self) >= duration(''0s'') : false)'
                        maxAge:
                          description: |-
                            maxAge is the longest time from a message's first entry into this failure transport until it
                            is handled or removed, including redispatches. It is required unless the transport is scanned.
                            For a scanned transport, it covers only messages with unreadable ids.
                          maxLength: 40
                          type: string
                          x-kubernetes-validations:
                          - message: must be a duration such as 90s, 15m, 36h, 1d12h
                              or 365d
                            rule: 'self.matches(''^(0d|[1-9][0-9]{0,4}d([0-9]{1,4}([.][0-9]{1,9})?[hms]){0,3})$'')
                              || (self.matches(''^([0-9]+([.][0-9]+)?(ns|us|ms|s|m|h))+$'')
                              ? duration(self) >= duration(''0s'') : false)'
                        maxHandlerTime:
                          description: |-
                            maxHandlerTime overrides spec.redelivery.maxHandlerTime. A failure transport uses the longest
                            value among itself and the transports that send it failed messages.
                          maxLength: 40
                          type: string
                          x-kubernetes-validations:
                          - message: must be a duration such as 90s, 15m, 36h, 1d12h
                              or 365d
                            rule: 'self.matches(''^(0d|[1-9][0-9]{0,4}d([0-9]{1,4}([.][0-9]{1,9})?[hms]){0,3})$'')
                              || (self.matches(''^([0-9]+([.][0-9]+)?(ns|us|ms|s|m|h))+$'')
                              ? duration(self) >= duration(''0s'') : false)'
                        maxPending:
                          description: |-
                            maxPending is the maximum number of pending entries of a redis consumer group. It affects the
                            window because a worker claims only the oldest entry in each claimInterval. Default: 100.
                          format: int32
                          minimum: 1
                          type: integer
                        redeliverTimeout:
                          description: |-
                            redeliverTimeout is the option redeliver_timeout of a doctrine, redis, mongodb or
                            ampSQL transport. Default: 1h.
                          maxLength: 40
                          type: string
                          x-kubernetes-validations:
                          - message: must be a duration such as 90s, 15m, 36h, 1d12h
                              or 365d
                            rule: 'self.matches(''^(0d|[1-9][0-9]{0,4}d([0-9]{1,4}([.][0-9]{1,9})?[hms]){0,3})$'')
                              || (self.matches(''^([0-9]+([.][0-9]+)?(ns|us|ms|s|m|h))+$'')
                              ? duration(self) >= duration(''0s'') : false)'
                        replayWindow:
                          description: |-
                            replayWindow is how long after its first delivery an administrator may replay a message. Set it
                            if the broker keeps handled messages, as a dead letter queue does. Default: 0s (never).
                          maxLength: 40
                          type: string
                          x-kubernetes-validations:
                          - message: must be a duration such as 90s, 15m, 36h, 1d12h
                              or 365d
                            rule: 'self.matches(''^(0d|[1-9][0-9]{0,4}d([0-9]{1,4}([.][0-9]{1,9})?[hms]){0,3})$'')
                              || (self.matches(''^([0-9]+([.][0-9]+)?(ns|us|ms|s|m|h))+$'')
                              ? duration(self) >= duration(''0s'') : false)'
                        retryStrategy:
                          description: |-
                            retryStrategy of the transport. Default: Symfony's default strategy, or no retries for a sync
                            transport. For a sync transport with the retry option, set at least an empty strategy.
                          properties:
                            delay:
                              description: delay before the first retry.
                              maxLength: 40
                              type: string
                              x-kubernetes-validations:
                              - message: must be a duration such as 90s, 15m, 36h,
                                  1d12h or 365d
                                rule: 'self.matches(''^(0d|[1-9][0-9]{0,4}d([0-9]{1,4}([.][0-9]{1,9})?[hms]){0,3})$'')
                                  || (self.matches(''^([0-9]+([.][0-9]+)?(ns|us|ms|s|m|h))+$'')
                                  ? duration(self) >= duration(''0s'') : false)'
                            jitter:
                              anyOf:
                              - type: integer
                              - type: string
                              description: jitter is the fraction of each delay that
                                is randomly added or subtracted, such as "0.1".
                              pattern: ^[0-9]{1,4}([.][0-9]{1,20})?$
                              x-kubernetes-int-or-string: true
                              x-kubernetes-validations:
                              - message: must be from 0 to 1
                                rule: double(self) >= 0.0 && double(self) <= 1.0
                            maxDelay:
                              description: maxDelay caps each delay; 0s means no cap.
                              maxLength: 40
                              type: string
                              x-kubernetes-validations:
                              - message: must be a duration such as 90s, 15m, 36h,
                                  1d12h or 365d
                                rule: 'self.matches(''^(0d|[1-9][0-9]{0,4}d([0-9]{1,4}([.][0-9]{1,9})?[hms]){0,3})$'')
                                  || (self.matches(''^([0-9]+([.][0-9]+)?(ns|us|ms|s|m|h))+$'')
                                  ? duration(self) >= duration(''0s'') : false)'
                            maxRetries:
                              description: |-
                                maxRetries is the number of retries after the first delivery. With service it is
                                the largest number that the service allows.
                              format: int32
                              maximum: 1000000
                              minimum: 0
                              type: integer
                            maxTotal:
                              description: maxTotal is the maximum total delay that
                                the service applies to one message.
                              maxLength: 40
                              type: string
                              x-kubernetes-validations:
                              - message: must be a duration such as 90s, 15m, 36h,
                                  1d12h or 365d
                                rule: 'self.matches(''^(0d|[1-9][0-9]{0,4}d([0-9]{1,4}([.][0-9]{1,9})?[hms]){0,3})$'')
                                  || (self.matches(''^([0-9]+([.][0-9]+)?(ns|us|ms|s|m|h))+$'')
                                  ? duration(self) >= duration(''0s'') : false)'
                            multiplier:
                              anyOf:
                              - type: integer
                              - type: string
                              description: multiplier of the delay from one retry
                                to the next, such as 2 or "1.5".
                              pattern: ^[0-9]{1,4}([.][0-9]{1,20})?$
                              x-kubernetes-int-or-string: true
                              x-kubernetes-validations:
                              - message: must be from 1 to 1000
                                rule: double(self) >= 1.0 && double(self) <= 1000.0
                            service:
                              description: service is the id of a retry strategy service.
                                The operator cannot know its delays.
                              maxLength: 253
                              minLength: 1
                              type: string
                          type: object
                          x-kubernetes-validations:
                          - message: service excludes delay, multiplier, maxDelay
                              and jitter; use maxTotal instead
                            rule: '!has(self.service) || !(has(self.delay) || has(self.multiplier)
                              || has(self.maxDelay) || has(self.jitter))'
                          - message: maxTotal requires service
                            rule: '!has(self.maxTotal) || has(self.service)'
                        ttr:
                          description: 'ttr is the time to run of a beanstalkd transport.
                            Default: 90s.'
                          maxLength: 40
                          type: string
                          x-kubernetes-validations:
                          - message: must be a duration such as 90s, 15m, 36h, 1d12h
                              or 365d
                            rule: 'self.matches(''^(0d|[1-9][0-9]{0,4}d([0-9]{1,4}([.][0-9]{1,9})?[hms]){0,3})$'')
                              || (self.matches(''^([0-9]+([.][0-9]+)?(ns|us|ms|s|m|h))+$'')
                              ? duration(self) >= duration(''0s'') : false)'
                        visibilityTimeout:
                          description: |-
                            visibilityTimeout is the visibility timeout of an SQS queue. Default: 12h, the
                            service's maximum, because the queue's own value is not known.
                          maxLength: 40
                          type: string
                          x-kubernetes-validations:
                          - message: must be a duration such as 90s, 15m, 36h, 1d12h
                              or 365d
                            rule: 'self.matches(''^(0d|[1-9][0-9]{0,4}d([0-9]{1,4}([.][0-9]{1,9})?[hms]){0,3})$'')
                              || (self.matches(''^([0-9]+([.][0-9]+)?(ns|us|ms|s|m|h))+$'')
                              ? duration(self) >= duration(''0s'') : false)'
                        window:
                          description: |-
                            window declares how long after handling this transport can redeliver a message, including the
                            longest downtime. Time spent in the outbox and the failure transports is added. On an outbox or
                            failure transport, window is that transport's contribution to other windows, excluding its own
                            failure transports.
                          maxLength: 40
                          type: string
                          x-kubernetes-validations:
                          - message: must be a duration such as 90s, 15m, 36h, 1d12h
                              or 365d
                            rule: 'self.matches(''^(0d|[1-9][0-9]{0,4}d([0-9]{1,4}([.][0-9]{1,9})?[hms]){0,3})$'')
                              || (self.matches(''^([0-9]+([.][0-9]+)?(ns|us|ms|s|m|h))+$'')
                              ? duration(self) >= duration(''0s'') : false)'
                      type: object
                    scan:
                      description: |-
                        scan set to false switches off renewal for this transport; a failure transport then needs
                        redelivery.maxAge. By default, runs scan each doctrine failure transport and outbox, each redis
                        transport with queue.secretRef, and each doctrine transport with queue.secretRef and no inbox.
                        They also scan each queue table of the inbox's schema, and each table that queue.table names
                        without queue.secretRef.
                      type: boolean
                    type:
                      description: type of the transport. The window of a custom transport
                        is unbounded without redelivery.window.
                      enum:
                      - amqp
                      - doctrine
                      - redis
                      - sqs
                      - beanstalkd
                      - mongodb
                      - ampSQL
                      - sync
                      - inMemory
                      - custom
                      type: string
                  required:
                  - name
                  - type
                  type: object
                  x-kubernetes-validations:
                  - fieldPath: .name
                    message: this name is reserved for the operator
                    rule: '!(self.name in [''messaginginbox.drill'', ''messaginginbox.lease''])'
                  - fieldPath: .redelivery.redeliverTimeout
                    message: requires type doctrine, redis, mongodb or ampSQL
                    rule: '!has(self.redelivery) || !has(self.redelivery.redeliverTimeout)
                      || self.type in [''doctrine'', ''redis'', ''mongodb'', ''ampSQL'']'
                  - fieldPath: .redelivery.checkDelayedInterval
                    message: requires type doctrine
                    rule: '!has(self.redelivery) || !has(self.redelivery.checkDelayedInterval)
                      || self.type == ''doctrine'''
                  - fieldPath: .redelivery.claimInterval
                    message: requires type redis
                    rule: '!has(self.redelivery) || !has(self.redelivery.claimInterval)
                      || self.type == ''redis'''
                  - fieldPath: .redelivery.maxPending
                    message: requires type redis
                    rule: '!has(self.redelivery) || !has(self.redelivery.maxPending)
                      || self.type == ''redis'''
                  - fieldPath: .redelivery.consumerTimeout
                    message: requires type amqp
                    rule: '!has(self.redelivery) || !has(self.redelivery.consumerTimeout)
                      || self.type == ''amqp'''
                  - fieldPath: .redelivery.heartbeat
                    message: requires type amqp
                    rule: '!has(self.redelivery) || !has(self.redelivery.heartbeat)
                      || self.type == ''amqp'''
                  - fieldPath: .redelivery.visibilityTimeout
                    message: requires type sqs
                    rule: '!has(self.redelivery) || !has(self.redelivery.visibilityTimeout)
                      || self.type == ''sqs'''
                  - fieldPath: .redelivery.ttr
                    message: requires type beanstalkd
                    rule: '!has(self.redelivery) || !has(self.redelivery.ttr) || self.type
                      == ''beanstalkd'''
                  - fieldPath: .queue
                    message: 'only Doctrine and Redis queues can be scanned: remove
                      queue'
                    rule: '!has(self.queue) || self.type in [''doctrine'', ''redis'']'
                  - fieldPath: .queue.secretRef
                    message: is required for a Redis queue
                    rule: '!has(self.queue) || has(self.queue.secretRef) || self.type
                      != ''redis'''
                maxItems: 320
                minItems: 1
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
            required:
            - database
            - transports
            type: object
            x-kubernetes-validations:
            - fieldPath: .retention.applicationPeriod
              message: set it to Symfony's inbox.retention, which is 7d unless it
                was changed
              reason: FieldValueRequired
              rule: has(self.retention) && has(self.retention.applicationPeriod)
            - message: outbox must name another transport in spec.transports
              messageExpression: 'self.transports.map(t, has(t.outbox) && (t.outbox
                == t.name || !self.transports.exists(o, o.name == t.outbox)), ''transport
                '' + t.name + '': outbox must name another transport in spec.transports,
                not '' + t.outbox)[0]'
              rule: self.transports.all(t, !has(t.outbox) || t.outbox != t.name) &&
                sets.contains(self.transports.map(t, t.name), self.transports.map(t,
                has(t.outbox), t.outbox))
            - message: failureTransport must name another transport in spec.transports
              messageExpression: 'self.transports.map(t, has(t.failureTransport) &&
                (t.failureTransport == t.name || !self.transports.exists(o, o.name
                == t.failureTransport)), ''transport '' + t.name + '': failureTransport
                must name another transport in spec.transports, not '' + t.failureTransport)[0]'
              rule: self.transports.all(t, !has(t.failureTransport) || t.failureTransport
                != t.name) && sets.contains(self.transports.map(t, t.name), self.transports.map(t,
                has(t.failureTransport), t.failureTransport))
            - message: each transport in dispatchesAfterCurrentBus must be declared
                in spec.transports and have an outbox
              rule: self.transports.all(t, !has(t.dispatchesAfterCurrentBus) || sets.contains(self.transports.filter(o,
                has(o.outbox)).map(o, o.name), t.dispatchesAfterCurrentBus))
          status:
            default:
              observedGeneration: -1
            description: |-
              status is the observed state of the inbox. Its default makes Flux and other kstatus clients
              wait for the first reconcile.
            properties:
              conditions:
                description: |-
                  conditions describe the inbox's state, and Ready summarizes them. See docs/guides/runbook.md for each
                  type and reason.
                items:
                  description: Condition contains details for one aspect of the current
                    state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: |-
                        lastTransitionTime is the last time the condition transitioned from one status to another.
                        This should be when the underlying condition changed.  If that is not known, then using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      description: |-
                        message is a human readable message indicating details about the transition.
                        This may be an empty string.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: |-
                        observedGeneration represents the .metadata.generation that the condition was set based upon.
                        For instance, if .metadata.generation is currently 12, but the .status.conditions[x].observedGeneration is 9, the condition is out of date
                        with respect to the current state of the instance.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: |-
                        reason contains a programmatic identifier indicating the reason for the condition's last transition.
                        Producers of specific condition types may define expected values and meanings for this field,
                        and whether the values are considered a guaranteed API.
                        The value should be a CamelCase string.
                        This field may not be empty.
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      maxLength: 316
                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              lastRequest:
                description: lastRequest describes the last run that was requested,
                  for example by kubectl inbox prune.
                properties:
                  id:
                    description: id is the value of the annotation.
                    type: string
                  job:
                    description: job is the name of the run's Job. It is omitted if
                      the request was refused.
                    type: string
                  message:
                    description: message describes the result.
                    type: string
                  result:
                    description: result is Refused, Stopped, or the result of the
                      pruning run. It is omitted while the Job is active.
                    type: string
                required:
                - id
                type: object
              loss:
                description: loss describes the last loss of records, for as long
                  as it can affect a message.
                properties:
                  earlierFoundAt:
                    description: |-
                      earlierFoundAt is the foundAt of a loss that had not ended when the table was dropped. A restore of
                      the table does not bring those records back, so that loss then applies again.
                      The operator keeps this field for its own use, and clients must not rely on it.
                    format: date-time
                    type: string
                  foundAt:
                    description: foundAt is when the operator found that records were
                      missing.
                    format: date-time
                    type: string
                  tableDropped:
                    description: |-
                      tableDropped is true from a DROP of the table until the operator can read records again. If the
                      records in status.transports are back by then, the loss ends.
                    type: boolean
                required:
                - foundAt
                type: object
              observedGeneration:
                description: observedGeneration is the newest generation of the spec
                  that was reconciled.
                format: int64
                type: integer
              pruning:
                description: pruning describes the last and the next run.
                properties:
                  activeJob:
                    description: activeJob is the name of the Job of the unfinished
                      run. No other run starts while it is set.
                    type: string
                  behindSince:
                    description: |-
                      behindSince is the end of the first of the consecutive runs that reported lastingHold. It is omitted
                      if the last run did not, or while pruning is suspended.
                    format: date-time
                    type: string
                  lastRun:
                    description: lastRun is the last finished run. A dry run is reported
                      only in status.lastRequest.
                    properties:
                      completedAt:
                        description: completedAt is when the run ended.
                        format: date-time
                        type: string
                      cutoff:
                        description: |-
                          cutoff is the time before which records were expired. If no pod reported it, it is the
                          latest time that the Job's arguments allow.
                        format: date-time
                        type: string
                      duration:
                        description: duration of the run.
                        minLength: 2
                        pattern: ^([0-9]{1,5}d)?([0-9]{1,5}h)?([0-9]{1,2}m)?([0-9]{1,3}([.][0-9]{1,9})?(s|ms|µs|ns))?$
                        type: string
                      holdUntil:
                        description: |-
                          holdUntil is set if expired records wait for further scans, because a message that no scan has seen
                          may need them. It is the earliest time at which a run deletes more.
                        format: date-time
                        type: string
                      job:
                        description: job is the name of the run's Job.
                        type: string
                      lastingHold:
                        description: |-
                          lastingHold is true if the run left a record that expired over seven days ago, for a cause that
                          regular runs may not end. The message names the cause.
                        type: boolean
                      message:
                        description: message describes the result.
                        type: string
                      renewOnly:
                        description: renewOnly is true if the run only renewed records,
                          because deletion was suspended or refused.
                        type: boolean
                      result:
                        description: result of the run.
                        enum:
                        - Done
                        - Incomplete
                        - Refused
                        - Failed
                        - Stopped
                        type: string
                      rowsDeleted:
                        description: rowsDeleted is the number of rows that the run
                          deleted.
                        format: int64
                        type: integer
                      scan:
                        description: scan describes the scan of the queues.
                        properties:
                          missedDeadline:
                            description: missedDeadline is the deadline of the scan,
                              if the run found that it had passed.
                            format: date-time
                            type: string
                          outboxes:
                            description: outboxes are the outboxes that the run could
                              read, most overdue first.
                            items:
                              description: ScannedOutbox describes an outbox at the
                                time of the scan.
                              properties:
                                overdue:
                                  description: overdue is how long the oldest of those
                                    messages had been due.
                                  minLength: 2
                                  pattern: ^([0-9]{1,5}d)?([0-9]{1,5}h)?([0-9]{1,2}m)?([0-9]{1,3}([.][0-9]{1,9})?(s|ms|µs|ns))?$
                                  type: string
                                transport:
                                  description: transport is the name of the outbox.
                                  type: string
                                waiting:
                                  description: waiting is the number of messages that
                                    were due and not yet published.
                                  format: int64
                                  type: integer
                              required:
                              - overdue
                              - transport
                              - waiting
                              type: object
                            type: array
                            x-kubernetes-list-type: atomic
                          problem:
                            description: problem explains why the scan failed.
                            type: string
                          queues:
                            description: queues are the scanned queues with the oldest
                              messages.
                            items:
                              description: ScannedQueue describes the messages of
                                one queue.
                              properties:
                                messages:
                                  description: messages is the number of messages.
                                  format: int64
                                  type: integer
                                oldestMessage:
                                  description: oldestMessage is when the oldest message
                                    entered the queue.
                                  format: date-time
                                  type: string
                                queue:
                                  description: queue is the queue_name in a table,
                                    or the transport of a stream. It is unset for
                                    an empty source.
                                  type: string
                                source:
                                  description: source is the table or stream that
                                    was scanned.
                                  type: string
                                withoutID:
                                  description: withoutID is the number of those messages
                                    that are known to have no id, and so no record.
                                  format: int64
                                  type: integer
                              required:
                              - messages
                              - source
                              type: object
                            type: array
                            x-kubernetes-list-type: atomic
                          recordsRenewed:
                            description: recordsRenewed is the number of records that
                              the run renewed.
                            format: int64
                            type: integer
                          startedAt:
                            description: startedAt is the start of the scan by the
                              database's clock. It is unset if the scan failed.
                            format: date-time
                            type: string
                          unreadable:
                            description: unreadable is the number of unreadable messages,
                              undeclared tables and missing streams, if they are the
                              only problem.
                            format: int64
                            type: integer
                        required:
                        - recordsRenewed
                        type: object
                      uncounted:
                        description: |-
                          uncounted is true if rowsDeleted is a lower bound, because a pod left no report or retried a
                          transaction with an unknown outcome.
                        type: boolean
                    required:
                    - completedAt
                    - job
                    - result
                    type: object
                  lastStart:
                    description: |-
                      lastStart is when the last run other than a dry run started. The next run is due at the first
                      scheduled time after it. It is omitted before the first run, and if a stopped run must be repeated.
                    format: date-time
                    type: string
                  nextRun:
                    description: |-
                      nextRun is the time of the next scheduled run. It is omitted while a run may neither delete
                      nor renew records.
                    format: date-time
                    type: string
                  rowsDeleted:
                    description: |-
                      rowsDeleted is the number of rows that all runs deleted since the resource was created or its
                      status was deleted.
                    format: int64
                    type: integer
                type: object
              renewal:
                description: renewal describes the scans of the queues.
                properties:
                  deadline:
                    description: |-
                      deadline is the time by which the next scan must complete. After it, Symfony's garbage
                      collection can delete a needed record. It is unset if no scan could be in time, as during a
                      critical ForeignPurge warning.
                    format: date-time
                    type: string
                  lastLateScan:
                    description: |-
                      lastLateScan is the last scan that missed its deadline. Messages that failed before it may
                      have lost their records.
                    format: date-time
                    type: string
                  lastScan:
                    description: lastScan is the start of the last scan that renewed
                      the records of all readable messages.
                    format: date-time
                    type: string
                  outboxes:
                    description: outboxes are the outboxes as of the last run that
                      scanned, most overdue first.
                    items:
                      description: ScannedOutbox describes an outbox at the time of
                        the scan.
                      properties:
                        overdue:
                          description: overdue is how long the oldest of those messages
                            had been due.
                          minLength: 2
                          pattern: ^([0-9]{1,5}d)?([0-9]{1,5}h)?([0-9]{1,2}m)?([0-9]{1,3}([.][0-9]{1,9})?(s|ms|µs|ns))?$
                          type: string
                        transport:
                          description: transport is the name of the outbox.
                          type: string
                        waiting:
                          description: waiting is the number of messages that were
                            due and not yet published.
                          format: int64
                          type: integer
                      required:
                      - overdue
                      - transport
                      - waiting
                      type: object
                    type: array
                    x-kubernetes-list-type: atomic
                type: object
              retention:
                description: retention shows how long records are required and kept.
                properties:
                  applicationPeriod:
                    description: applicationPeriod is the age at which Symfony deletes
                      records. It must be at least required.
                    minLength: 2
                    pattern: ^([0-9]{1,5}d)?([0-9]{1,5}h)?([0-9]{1,2}m)?([0-9]{1,3}([.][0-9]{1,9})?(s|ms|µs|ns))?$
                    type: string
                  pruneAfter:
                    description: |-
                      pruneAfter is the age at which records expire: period, but at least required. A run keeps expired
                      records for longer while they are on hold.
                    minLength: 2
                    pattern: ^([0-9]{1,5}d)?([0-9]{1,5}h)?([0-9]{1,2}m)?([0-9]{1,3}([.][0-9]{1,9})?(s|ms|µs|ns))?$
                    type: string
                  required:
                    description: |-
                      required is the longest redelivery window plus marginPercent, rounded up. It is omitted if a
                      window is unbounded.
                    minLength: 2
                    pattern: ^([0-9]{1,5}d)?([0-9]{1,5}h)?([0-9]{1,2}m)?([0-9]{1,3}([.][0-9]{1,9})?(s|ms|µs|ns))?$
                    type: string
                type: object
              schema:
                description: schema identifies the table and lists any pending migration
                  steps.
                properties:
                  plan:
                    description: plan lists the pending migration steps. It is omitted
                      if there are none.
                    properties:
                      digest:
                        description: digest of the steps, for spec.migration.approvedPlan.
                        type: string
                      steps:
                        description: steps in the order in which they are applied.
                        items:
                          description: PlanStep is one statement of a plan.
                          properties:
                            description:
                              description: description of the step.
                              type: string
                            sql:
                              description: sql of the step.
                              type: string
                          required:
                          - description
                          - sql
                          type: object
                        type: array
                        x-kubernetes-list-type: atomic
                    required:
                    - digest
                    - steps
                    type: object
                  table:
                    description: |-
                      table is the schema-qualified name of the inbox table. While the table is missing and
                      status.loss.tableDropped is true, table and tableID describe the table that had the records.
                    type: string
                  tableID:
                    description: tableID identifies the table within its server. It
                      changes when the table is recreated.
                    type: string
                type: object
              table:
                description: table holds the table's size and age.
                properties:
                  bytes:
                    description: bytes is the size of the table, including its indexes.
                    format: int64
                    type: integer
                  oldestRecord:
                    description: |-
                      oldestRecord is the earliest handled_at of the covered transports. It is omitted if the table
                      lacks Symfony's index on (consumer, handled_at).
                    format: date-time
                    type: string
                  rows:
                    description: rows is PostgreSQL's own estimate of the number of
                      rows. It is 0 if there are only lease rows.
                    format: int64
                    type: integer
                  uncoveredTransports:
                    description: |-
                      uncoveredTransports lists the transports that are not declared with an inbox, but of which a record
                      was written or renewed in the last seven days. Their records are never pruned.
                    items:
                      description: UncoveredTransport is a transport whose records
                        are never pruned.
                      properties:
                        name:
                          description: name is the transport name stored in the table,
                            truncated to 190 characters.
                          type: string
                        since:
                          description: since is the time since which the transport
                            has been listed.
                          format: date-time
                          type: string
                      required:
                      - name
                      - since
                      type: object
                    maxItems: 10
                    type: array
                    x-kubernetes-list-type: atomic
                type: object
              transports:
                description: |-
                  transports shows the redelivery window of each transport, which "inbox window" explains, and the
                  records that the operator follows to detect a loss.
                items:
                  description: TransportStatus describes one transport.
                  properties:
                    covered:
                      description: covered is true if the inbox records this transport's
                        messages.
                      type: boolean
                    foreignPurge:
                      description: foreignPurge is set while another client deletes
                        the transport's records before their time.
                      properties:
                        age:
                          description: age is the lowest age at which a record was
                            found deleted. The renewal deadline follows it.
                          minLength: 2
                          pattern: ^([0-9]{1,5}d)?([0-9]{1,5}h)?([0-9]{1,2}m)?([0-9]{1,3}([.][0-9]{1,9})?(s|ms|µs|ns))?$
                          type: string
                        seenAt:
                          description: seenAt is when a record was last found deleted
                            before its time.
                          format: date-time
                          type: string
                      required:
                      - age
                      - seenAt
                      type: object
                    lastRecord:
                      description: |-
                        lastRecord is the time of the transport's newest record, as of the last reconcile. It stays
                        after that record has expired.
                      format: date-time
                      type: string
                    name:
                      description: name of the transport.
                      type: string
                    needed:
                      description: |-
                        needed is a record of a covered transport that is nearly as old as the required retention, or else the
                        next younger one. If it is deleted before that age, the operator reports RecordsLost, unless a critical
                        ForeignPurge explains it.
                        The operator keeps this field for its own use, and clients must not rely on it.
                      properties:
                        handledAt:
                          description: handledAt is when the record was written or
                            last renewed.
                          format: date-time
                          type: string
                        id:
                          description: |-
                            id is the message id. It is omitted if it is too long or not printable. The operator then cannot
                            tell whether the record is deleted.
                          maxLength: 256
                          pattern: ^[^\x00-\x1f\x7f-\x9f]+$
                          type: string
                      required:
                      - handledAt
                      type: object
                    oldest:
                      description: |-
                        oldest is the oldest record of a covered transport. If it is deleted before its time while recent
                        remains, the operator reports ForeignPurge.
                        The operator keeps this field for its own use, and clients must not rely on it.
                      properties:
                        handledAt:
                          description: handledAt is when the record was written or
                            last renewed.
                          format: date-time
                          type: string
                        id:
                          description: |-
                            id is the message id. It is omitted if it is too long or not printable. The operator then cannot
                            tell whether the record is deleted.
                          maxLength: 256
                          pattern: ^[^\x00-\x1f\x7f-\x9f]+$
                          type: string
                      required:
                      - handledAt
                      type: object
                    recent:
                      description: |-
                        recent is the newest record of a covered transport that is at least ten minutes old. If it is
                        deleted before its time, the operator reports RecordsLost.
                        The operator keeps this field for its own use, and clients must not rely on it.
                      properties:
                        handledAt:
                          description: handledAt is when the record was written or
                            last renewed.
                          format: date-time
                          type: string
                        id:
                          description: |-
                            id is the message id. It is omitted if it is too long or not printable. The operator then cannot
                            tell whether the record is deleted.
                          maxLength: 256
                          pattern: ^[^\x00-\x1f\x7f-\x9f]+$
                          type: string
                      required:
                      - handledAt
                      type: object
                    window:
                      description: window is how long after handling a message can
                        be redelivered. It is omitted if unbounded.
                      minLength: 2
                      pattern: ^([0-9]{1,5}d)?([0-9]{1,5}h)?([0-9]{1,2}m)?([0-9]{1,3}([.][0-9]{1,9})?(s|ms|µs|ns))?$
                      type: string
                  required:
                  - name
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              warningReason:
                description: |-
                  warningReason is the WARNING column of kubectl get: the reason of the first warning. Without one, it is
                  UncoveredRecords if a transport that the spec lacks has recent records.
                type: string
              warnings:
                description: |-
                  warnings lists the events and the evidence that put records at risk, critical ones first. The
                  condition RecordsProtected summarizes them.
                items:
                  description: Warning describes an event or evidence that puts records
                    at risk. It does not affect Ready.
                  properties:
                    critical:
                      description: |-
                        critical is true if a message can be handled twice without anybody retrying it manually, or if
                        the application is deleting records that are still needed.
                      type: boolean
                    id:
                      description: |-
                        id identifies the event for the annotation messaginginbox.dev/acknowledge. It is unset if the
                        warning describes the present, and so ends with its cause.
                      type: string
                    message:
                      description: message gives the fact and the next step.
                      type: string
                    reason:
                      description: reason is the kind of warning. docs/guides/runbook.md
                        has an entry for each.
                      type: string
                    until:
                      description: until is when the warning ends by itself. If unset,
                        the message says what ends it.
                      format: date-time
                      type: string
                  required:
                  - message
                  - reason
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-type: atomic
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
