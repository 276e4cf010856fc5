# The least that an election through the ConfigMap "worker" needs. Kubernetes cannot limit create to a name.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: worker}
rules:
  - {apiGroups: [""], resources: [configmaps], resourceNames: [worker], verbs: [get, update, watch]}
  - {apiGroups: [""], resources: [configmaps], verbs: [create]}
