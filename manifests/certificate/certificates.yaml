# cert-manager creates a private CA and signs the webhook's certificate with it. The API server trusts the
# long-lived CA, so a renewed webhook certificate is trusted immediately.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: noderotation-eviction-selfsigned
  namespace: node-rotation-system
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: eviction
    app.kubernetes.io/part-of: noderotation
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: noderotation-eviction-ca
  namespace: node-rotation-system
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: eviction
    app.kubernetes.io/part-of: noderotation
spec:
  isCA: true
  commonName: noderotation-eviction-ca
  secretName: noderotation-eviction-ca
  # The CA is valid for ten years. cert-manager renews the CA with the same key, so certificates that the CA
  # signed earlier stay trusted.
  duration: 87600h
  renewBefore: 8760h
  privateKey:
    algorithm: ECDSA
    size: 256
    rotationPolicy: Never
  issuerRef:
    group: cert-manager.io
    kind: Issuer
    name: noderotation-eviction-selfsigned
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: noderotation-eviction-ca
  namespace: node-rotation-system
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: eviction
    app.kubernetes.io/part-of: noderotation
spec:
  ca:
    secretName: noderotation-eviction-ca
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: noderotation-eviction
  namespace: node-rotation-system
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: eviction
    app.kubernetes.io/part-of: noderotation
spec:
  secretName: noderotation-eviction-tls
  # The API server uses this DNS name to call the webhook's Service.
  dnsNames:
    - noderotation-eviction.node-rotation-system.svc
  duration: 2160h
  renewBefore: 720h
  usages:
    - digital signature
    - server auth
  privateKey:
    algorithm: ECDSA
    size: 256
    rotationPolicy: Always
  issuerRef:
    group: cert-manager.io
    kind: Issuer
    name: noderotation-eviction-ca
