# Several pods on each node. Name this file after helm-values.yaml, which spreads the pods evenly over the nodes.
# Use volumes that are bound to a node. A pod that moves to another node may join another replica of its streams there.
container:
  env:
    # The chart sorts the variables by name, and each can only refer to those before it.
    NODE_NAME:
      valueFrom:
        fieldRef: { fieldPath: spec.nodeName }
    NODE_TAG: '"machine:$(NODE_NAME)"'

podDisruptionBudget:
  merge:
    spec:
      # The pods of one node. An evicted pod cannot start elsewhere, so with a smaller number `kubectl drain` would never end.
      maxUnavailable: 4

config:
  merge:
    server_tags: ["<< $NODE_TAG >>"]
  jetstream:
    merge:
      # No two replicas of a stream are placed on the same node.
      unique_tag: "machine:"
  cluster:
    # Four pods on each of three nodes. Enable the cluster together with its password, as docs/CONTAINERS.md shows.
    replicas: 12
