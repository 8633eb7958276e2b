# The eviction webhook uses the same image as the hook server. The webhook runs in a separate Deployment, so
# that a slow sync of a large NodePool cannot delay an eviction.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: noderotation-eviction
  namespace: node-rotation-system
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: eviction
    app.kubernetes.io/part-of: noderotation
spec:
  # Any replica can handle any eviction, because the state is stored on the protected Deployments. If no
  # replica responds, the API server allows evictions as if the webhook were not installed.
  replicas: 2
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0
  selector:
    matchLabels:
      app.kubernetes.io/name: noderotation
      app.kubernetes.io/component: eviction
  template:
    metadata:
      labels:
        app.kubernetes.io/name: noderotation
        app.kubernetes.io/component: eviction
        app.kubernetes.io/part-of: noderotation
    spec:
      serviceAccountName: noderotation-eviction
      priorityClassName: noderotation-server
      # The server needs the ServiceAccount token to call the Kubernetes API.
      automountServiceAccountToken: true
      enableServiceLinks: false
      # The grace period covers the preStop sleep, the webhook timeout for requests in progress, and a margin.
      terminationGracePeriodSeconds: 20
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
                    app.kubernetes.io/component: eviction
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
              app.kubernetes.io/component: eviction
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: eviction
          image: noderotation-hooks
          imagePullPolicy: IfNotPresent
          command:
            - noderotation
            - serve
            - --only
            - eviction
          env:
            # The port on which the webhook serves TLS, on both IPv4 and IPv6.
            - name: NODEROTATION_BIND
              value: ":8443"
            - name: NODEROTATION_ENABLED_ANNOTATION
              valueFrom:
                configMapKeyRef:
                  name: noderotation-drain
                  key: enabledAnnotation
            - name: NODEROTATION_PROTECT_LAST_REPLICA
              valueFrom:
                configMapKeyRef:
                  name: noderotation-drain
                  key: protectLastReplica
                  optional: true
            - name: NODEROTATION_ROLLOUT_TIMEOUT
              valueFrom:
                configMapKeyRef:
                  name: noderotation-drain
                  key: rolloutTimeout
            # A drain evicts all Pods of a node at once, and the threads spend most of their time waiting for
            # the API server. With 50 simultaneous evictions and 300 ms for each API read, 32 threads handle
            # all evictions within the webhook's limit of 3 seconds. 8 threads handle only half.
            - name: NODEROTATION_THREADS
              value: "32"
            # The server reloads the certificate and the key when the files change. No restart is needed.
            - name: NODEROTATION_TLS_CERT_FILE
              value: /var/run/secrets/noderotation-tls/tls.crt
            - name: NODEROTATION_TLS_KEY_FILE
              value: /var/run/secrets/noderotation-tls/tls.key
            - name: NODEROTATION_TOKEN_FILE
              value: /var/run/secrets/noderotation/token
          ports:
            - name: webhook
              containerPort: 8443
              protocol: TCP
            - name: http
              containerPort: 8080
              protocol: TCP
          startupProbe:
            httpGet:
              path: /healthz
              port: http
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 60
          # This probe uses /healthz on purpose. /readyz fails on all replicas at once when the API server
          # does not respond to them. The Service would then have no endpoints, and the API server would allow
          # evictions that the webhook would have denied.
          readinessProbe:
            httpGet:
              path: /healthz
              port: http
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 3
          # The liveness probe tolerates a minute of failures. While the API server is slow, all threads may
          # be waiting for responses, and a restart would not help.
          livenessProbe:
            httpGet:
              path: /healthz
              port: http
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          lifecycle:
            # The Service keeps sending requests to a Pod for a few seconds after the Pod begins to terminate.
            preStop:
              sleep:
                seconds: 5
          resources:
            requests:
              cpu: 100m
              memory: 128Mi
            # There is no CPU limit, because a throttled request can time out. The API server then allows the
            # eviction without a replacement Pod.
            limits:
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop:
                - ALL
          volumeMounts:
            # The Secret is mounted as a directory, because a subPath mount never receives a renewed
            # certificate.
            - name: tls
              mountPath: /var/run/secrets/noderotation-tls
              readOnly: true
            - name: token
              mountPath: /var/run/secrets/noderotation
              readOnly: true
            # The server writes its heartbeat files to /tmp, because the root file system is read-only.
            - name: tmp
              mountPath: /tmp
      volumes:
        - name: tls
          secret:
            secretName: noderotation-eviction-tls
            defaultMode: 0440
            items:
              - key: tls.crt
                path: tls.crt
              - key: tls.key
                path: tls.key
        - name: token
          secret:
            secretName: noderotation-eviction-token
            defaultMode: 0440
            items:
              - key: token
                path: token
        - name: tmp
          emptyDir:
            medium: Memory
            sizeLimit: 16Mi
