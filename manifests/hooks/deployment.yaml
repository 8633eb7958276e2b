apiVersion: apps/v1
kind: Deployment
metadata:
  name: noderotation-hooks
  namespace: node-rotation-system
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: hooks
    app.kubernetes.io/part-of: noderotation
spec:
  # Any replica can handle any hook call, because all state is stored on objects in the cluster.
  replicas: 2
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0
  selector:
    matchLabels:
      app.kubernetes.io/name: noderotation
      app.kubernetes.io/component: hooks
  template:
    metadata:
      labels:
        app.kubernetes.io/name: noderotation
        app.kubernetes.io/component: hooks
        app.kubernetes.io/part-of: noderotation
      annotations:
        kubectl.kubernetes.io/default-container: hooks
    spec:
      serviceAccountName: noderotation-hooks
      priorityClassName: noderotation-server
      # The server needs the ServiceAccount token to call the Kubernetes API.
      automountServiceAccountToken: true
      enableServiceLinks: false
      # The grace period covers the preStop sleep, the hook timeout for calls in progress, and a margin.
      terminationGracePeriodSeconds: 30
      nodeSelector:
        kubernetes.io/os: linux
      # The anti-affinity and the zone spread are only preferences, so that both replicas can run in a
      # single-node cluster.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: noderotation
                    app.kubernetes.io/component: hooks
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          # During a rollout, the scheduler spreads the new Pods without counting the old Pods.
          matchLabelKeys:
            - pod-template-hash
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: noderotation
              app.kubernetes.io/component: hooks
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: hooks
          image: noderotation-hooks
          imagePullPolicy: IfNotPresent
          command:
            - noderotation
            - serve
          env:
            # Without an address, the server listens on both IPv4 and IPv6.
            - name: NODEROTATION_BIND
              value: ":8080"
            # This value must equal the webhook timeouts in ../metacontroller. The hook server sends no write
            # to the API server during the last 2 seconds of this timeout.
            - name: NODEROTATION_HOOK_TIMEOUT
              value: 10s
            # The next two settings apply only if the graceful drain (../drain) is installed. The eviction
            # webhook reads the same ConfigMap.
            - name: NODEROTATION_ENABLED_ANNOTATION
              valueFrom:
                configMapKeyRef:
                  name: noderotation-drain
                  key: enabledAnnotation
                  optional: true
            - name: NODEROTATION_ROLLOUT_TIMEOUT
              valueFrom:
                configMapKeyRef:
                  name: noderotation-drain
                  key: rolloutTimeout
                  optional: true
            - name: NODEROTATION_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: NODEROTATION_PLACEHOLDER_IMAGE
              value: registry.k8s.io/pause
            # Metacontroller sends at most 15 syncs at once, so a probe always finds a free thread.
            - name: NODEROTATION_THREADS
              value: "24"
            - name: NODEROTATION_TOKEN_FILE
              value: /var/run/secrets/noderotation/token
            - name: NODEROTATION_PROMETHEUS_CREDENTIALS_DIR
              value: /var/run/secrets/noderotation-prometheus
          ports:
            - name: http
              containerPort: 8080
              protocol: TCP
          # The server responds only after it has checked the cluster and removed leftovers of earlier
          # rotations.
          startupProbe:
            httpGet:
              path: /healthz
              port: http
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 60
          readinessProbe:
            httpGet:
              path: /readyz
              port: http
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 3
          # A hung server stops all safety steps if Metacontroller's leader calls it, so it is restarted soon.
          livenessProbe:
            httpGet:
              path: /healthz
              port: http
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 4
            terminationGracePeriodSeconds: 1
          lifecycle:
            # The Service keeps sending requests to a Pod for a few seconds after the Pod begins to terminate.
            preStop:
              sleep:
                seconds: 5
          resources:
            requests:
              cpu: 100m
              memory: 256Mi
            # A sync request contains all NodeClaims of a NodePool (about 5 MB for 1,000 NodeClaims), and the
            # server parses several requests at once. There is no CPU limit, because throttling makes syncs
            # time out.
            limits:
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop:
                - ALL
          volumeMounts:
            # The Secret is mounted as a directory, because a subPath mount never receives a new token.
            - name: token
              mountPath: /var/run/secrets/noderotation
              readOnly: true
            # The server writes its heartbeat files to /tmp, because the root file system is read-only.
            - name: tmp
              mountPath: /tmp
            - name: prometheus
              mountPath: /var/run/secrets/noderotation-prometheus
              readOnly: true
            - name: notifications
              mountPath: /var/run/secrets/noderotation-notifications
              readOnly: true
      volumes:
        - name: token
          secret:
            secretName: noderotation-hook-token
            defaultMode: 0440
            items:
              - key: token
                path: token
        - name: tmp
          emptyDir:
            medium: Memory
            sizeLimit: 16Mi
        # You create the next two Secrets only if you use holds or notifications (docs/guides/on-call.md).
        - name: prometheus
          secret:
            secretName: noderotation-prometheus
            defaultMode: 0440
            optional: true
        - name: notifications
          secret:
            secretName: noderotation-notifications
            defaultMode: 0440
            optional: true
