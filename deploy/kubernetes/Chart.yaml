apiVersion: v2
name: tierkv
description: A replicated key-value store on memory, SSD and hard disk, with the APIs of etcd and Consul
version: 0.10.0
appVersion: 0.10.0
kubeVersion: ">=1.30.0-0" # For a preStop hook without a shell
