# The least that an election through the Lease "worker" needs. A ConfigMap of the same name holds its history.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: worker}
rules:
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [worker], verbs: [get, update, watch]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [create]}
  - {apiGroups: [""], resources: [configmaps], resourceNames: [worker], verbs: [get, patch]}
  - {apiGroups: [""], resources: [configmaps], verbs: [create]}
