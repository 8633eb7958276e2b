# Installs a Metacontroller that cannot read Secrets, and that can serve only noderotation (docs/reference/security.md).
# Metacontroller treats the hook server as its HTTP proxy, and sends the token as the proxy password. The
# kubelet reads the token from a copy of the Secret in Metacontroller's namespace.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../metacontroller
patches:
  - target:
      kind: ClusterRole
      name: noderotation-metacontroller
    patch: |-
      - op: test
        path: /rules/2/resources/1
        value: secrets
      - op: remove
        path: /rules/2/resources/1
  - patch: |-
      apiVersion: apps/v1
      kind: StatefulSet
      metadata:
        name: metacontroller
        namespace: metacontroller
      spec:
        template:
          spec:
            containers:
              - name: metacontroller
                env:
                  - name: HOOK_TOKEN
                    valueFrom:
                      secretKeyRef:
                        name: noderotation-hook-token
                        key: token
                  - name: HTTP_PROXY
                    value: http://metacontroller:$(HOOK_TOKEN)@noderotation-hooks.node-rotation-system.svc:8080
