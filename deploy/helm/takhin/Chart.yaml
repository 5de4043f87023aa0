apiVersion: v2
name: takhin
description: A Kafka-compatible streaming platform
type: application
version: 0.4.0
appVersion: 0.4.0
kubeVersion: ">=1.27.0-0"
keywords: [kafka, streaming]
