{{- $s := .Values.service -}}
apiVersion: v1
kind: Service
metadata:
  {{- include "coordinator.metadata" (dict "root" . "name" (include "coordinator.fullname" .) "annotations" $s.annotations "labels" $s.labels) | nindent 2 }}
spec:
  {{- include "mainstay.service.spec" (ternary $s (omit $s "loadBalancerSourceRanges") (eq $s.type "LoadBalancer")) | nindent 2 }}
  selector:
    {{- include "coordinator.selectorLabels" . | nindent 4 }}
  ports:
    - name: grpc
      port: {{ int $s.port }}
      targetPort: grpc
      protocol: TCP
      # Service meshes would take it for plaintext by its name.
      appProtocol: tcp
      {{- if and $s.nodePort (ne $s.type "ClusterIP") }}
      nodePort: {{ int $s.nodePort }}
      {{- end }}
