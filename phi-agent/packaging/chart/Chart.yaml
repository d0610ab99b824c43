apiVersion: v2
name: phi
description: Failure detector that finds a dead Node within seconds
version: 0.16.0
appVersion: 0.16.0
kubeVersion: ">=1.30.0-0" # for the admission policy
