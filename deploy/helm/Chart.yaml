apiVersion: v2
name: zajil
description: Delivery engine for WhatsApp messages, as one node or as a cluster over ScyllaDB
type: application
version: 0.9.0
appVersion: 0.9.0
# For `ordinals.start` and the `sleep` hook.
kubeVersion: ">=1.30.0-0"
