# For clients. The agents move the label mainstay.io/role, and it alone decides: readiness follows it only a probe later.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "mainstay.fullname" . }}
spec:
  publishNotReadyAddresses: true
  selector:
    {{- include "mainstay.selectorLabels" . | nindent 4 }}
    mainstay.io/role: primary
  ports:
    - {name: postgresql, port: 5432}
---
# For the agents, which find each other by name before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "mainstay.headlessName" . }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "mainstay.selectorLabels" . | nindent 4 }}
