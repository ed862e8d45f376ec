apiVersion: v2
name: valkey-cluster
description: A Valkey cluster with three ways to hand a shard over when its primary's pod is deleted
version: 1.0.0
