apiVersion: v2
name: noderotation
description: Rotates Karpenter nodes in maintenance windows, and provisions each new node before draining the old one
type: application
version: 0.9.0 # make version
appVersion: 0.9.0 # make version
kubeVersion: ">=1.30.0-0"
keywords: [karpenter, maintenance-window, metacontroller, node-rotation]
annotations:
  artifacthub.io/license: Apache-2.0
