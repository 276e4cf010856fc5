# For kubectl apply: the account with which the agents of the cluster `main` keep their lock in a Kubernetes API server.
apiVersion: v1
kind: Namespace
metadata: {name: mainstay}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: main, namespace: mainstay}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: main, namespace: mainstay}
rules:
  - {apiGroups: [""], resources: [configmaps], verbs: [create]}
  # The second one holds the cluster plan of RabbitMQ.
  - {apiGroups: [""], resources: [configmaps], resourceNames: [main-mainstay, main-mainstay-memory], verbs: [get, update, watch]}
  # An agent labels the pod of its name. There is none, but without this right it cannot learn that.
  - {apiGroups: [""], resources: [pods], resourceNames: [db1, db2, db3], verbs: [get, patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: main, namespace: mainstay}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: main}
subjects: [{kind: ServiceAccount, name: main, namespace: mainstay}]
