# The list of hosts for kubernetes.yml. docs/src/kubernetes.md has the steps.
#
# The list has a file of its own, because a shorter list must reach the pods before `replicas` is
# lowered. If both are applied together, as by one Helm release or `kubectl apply -f FOLDER`, the
# pods stop while they still see the old list. They remain voters, which can cost the quorum.
apiVersion: v1
kind: ConfigMap
metadata:
  name: store-members
data:
  # The wanted hosts: one line for each of the StatefulSet's replicas. A pod that is not listed
  # leaves the cluster when it stops, and discards its copy of the data.
  members: |
    1=store-1.store-peers:7100
    2=store-2.store-peers:7100
    3=store-3.store-peers:7100
