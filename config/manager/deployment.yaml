apiVersion: apps/v1
kind: Deployment
metadata:
  name: manager
  namespace: system
  labels:
    app.kubernetes.io/component: manager
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: messaging-inbox-operator
      app.kubernetes.io/component: manager
    # A selector cannot be changed later, so it excludes the pods of shards even if there are none.
    matchExpressions:
    - {key: messaginginbox.dev/shard, operator: DoesNotExist}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: messaging-inbox-operator
        app.kubernetes.io/component: manager
      annotations:
        kubectl.kubernetes.io/default-container: manager
    spec:
      serviceAccountName: manager
      terminationGracePeriodSeconds: 10
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      # Prefer separate nodes for standby replicas.
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels:
            app.kubernetes.io/name: messaging-inbox-operator
            app.kubernetes.io/component: manager
      containers:
      - name: manager
        image: messaging-inbox-operator:dev
        imagePullPolicy: IfNotPresent
        args:
        - manager
        - --leader-elect
        - --metrics-bind-address=:8443
        - --health-probe-bind-address=:8081
        env:
        # The manager is mostly idle, so trade CPU time for a smaller heap.
        - name: GOGC
          value: "50"
        # Keep this about 20% below the container's memory limit.
        - name: GOMEMLIMIT
          value: 104MiB
        # fieldRef is atomic. Omitting the default apiVersion causes server-side apply conflicts.
        - name: POD_NAME
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.name
        - name: POD_NAMESPACE
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.namespace
        ports:
        - name: metrics
          containerPort: 8443
        - name: health
          containerPort: 8081
        livenessProbe:
          httpGet:
            path: /healthz
            port: health
          initialDelaySeconds: 10
          periodSeconds: 20
        readinessProbe:
          httpGet:
            path: /readyz
            port: health
          periodSeconds: 5
        resources:
          requests:
            cpu: 10m
            memory: 64Mi
          limits:
            memory: 128Mi
        securityContext:
          # The image's group, repeated for admission policies. OpenShift assigns runAsUser.
          runAsGroup: 65532
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop: [ALL]
