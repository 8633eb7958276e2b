# This patch adds Metacontroller to the hook server's Pods, and removes the hook token. The chart applies it too.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: noderotation-hooks
  namespace: node-rotation-system
spec:
  template:
    spec:
      # Nodes that Karpenter does not manage often have this taint.
      tolerations:
        - {key: CriticalAddonsOnly, operator: Exists}
      # If both Pods ran on new nodes with a bad image, nothing could stop the rollout of that image.
      affinity:
        nodeAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            # Karpenter provisions no node for a Pod whose heaviest preference is the next one. It accepts this
            # empty term instead. The scheduler skips an empty term, whereas a term that every node matches
            # would halve the effect of the next one.
            - weight: 100
              preference: {}
            - weight: 99
              preference:
                matchExpressions: [{key: karpenter.sh/nodepool, operator: DoesNotExist}]
      containers:
        - name: hooks
          env:
            - name: NODEROTATION_LOCAL_PORT
              value: "8090"
            - {name: NODEROTATION_TOKEN_FILE, $patch: delete}
          volumeMounts:
            - {name: token, mountPath: /var/run/secrets/noderotation, $patch: delete}
        - name: metacontroller
          image: ghcr.io/metacontroller/metacontroller:v4.22.12
          command: [/usr/bin/metacontroller]
          args:
            # The default rate limits delay syncs in a cluster with more than a few NodePools.
            - --client-go-qps=100
            - --client-go-burst=200
            - --leader-election
            - --leader-election-id=noderotation-hooks
            - --leader-election-namespace=node-rotation-system
            # It ignores other controller objects, also our own while they still refer to the token. It would
            # wait forever for the permission to read that Secret.
            - --target-label-selector=noderotation.io/metacontroller=own
            - --metrics-address=0
          ports:
            - name: probes
              containerPort: 8081
              protocol: TCP
          readinessProbe:
            httpGet: {path: /readyz, port: probes}
            timeoutSeconds: 5
          # These two probes ask the hook server, so that a leader without one gives way to the other Pod. The
          # liveness probe waits longer than the kubelet needs to restart a hook server that hangs. The restarted
          # Metacontroller can win the Lease again, and then keeps it until the startup probe fails.
          startupProbe:
            httpGet: {path: /healthz, port: 8080}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 15
            terminationGracePeriodSeconds: 1
          livenessProbe:
            httpGet: {path: /healthz, port: 8080}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 9
            terminationGracePeriodSeconds: 1
          # The leader's memory grows with the Pods in the cluster, so it has no limit.
          resources:
            requests: {cpu: 100m, memory: 512Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
      volumes:
        - {name: token, $patch: delete}
