{{- /* An ordinary StatefulSet. Each `include` is what Mainstay adds to it. */ -}}
{{- $mounts := list
  (dict "name" "data" "mountPath" "/data")
  (dict "name" "socket" "mountPath" "/var/run/postgresql")
  (dict "name" "passwords" "mountPath" "/etc/mainstay/passwords")
-}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  # The agents' rights and their list of members name the pods, so the name must be this one.
  name: {{ include "mainstay.fullname" . }}
spec:
  replicas: {{ .Values.instances }}
  serviceName: {{ include "mainstay.headlessName" . }}
  # After a full stop the agents compare their data, so no pod may wait for another.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      {{- include "mainstay.selectorLabels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "mainstay.selectorLabels" . | nindent 8 }}
    spec:
      serviceAccountName: {{ include "mainstay.serviceAccountName" . }}
      # Only the agent gets a token.
      automountServiceAccountToken: false
      # Long enough for a switchover and a clean shutdown.
      terminationGracePeriodSeconds: {{ include "mainstay.gracePeriod" . }}
      securityContext:
        {{- include "mainstay.podSecurityContext" . | nindent 8 }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              {{- include "mainstay.selectorLabels" . | nindent 14 }}
      initContainers:
        {{- include "mainstay.shim.initContainer" . | nindent 8 }}
        # A Secret's files and a restored volume are open to the pod's group. libpq and PostgreSQL refuse that.
        - name: prepare
          image: {{ .Values.image }}
          command:
            - /bin/sh
            - -ec
            - |
              umask 077
              cat /secret/pgpass >/etc/mainstay/passwords/pgpass
              if [ -d /data/pgdata ]; then chmod 700 /data/pgdata; fi
          securityContext:
            {{- include "mainstay.containerSecurityContext" . | nindent 12 }}
          volumeMounts:
            {{- toYaml $mounts | nindent 12 }}
            - {name: password-secret, mountPath: /secret, readOnly: true}
        {{- include "mainstay.agent.container" (dict "root" . "databasePort" 5432 "mounts" $mounts) | nindent 8 }}
      containers:
        # The shim starts and stops the server. Add no liveness probe: it would kill a server that recovers.
        - name: postgres
          image: {{ .Values.image }}
          command:
            {{- include "mainstay.shim.command" (dict "root" . "binDir" .Values.binDir "dataDir" "/data/pgdata" "paths" (list "/etc/mainstay/passwords")) | nindent 12 }}
          ports:
            - {name: postgresql, containerPort: 5432}
          securityContext:
            {{- include "mainstay.containerSecurityContext" . | nindent 12 }}
          volumeMounts:
            {{- include "mainstay.shim.volumeMounts" . | nindent 12 }}
            {{- toYaml $mounts | nindent 12 }}
            - {name: tmp, mountPath: /tmp}
            - {name: shm, mountPath: /dev/shm}
      volumes:
        {{- include "mainstay.shim.volumes" . | nindent 8 }}
        {{- include "mainstay.agent.volumes" . | nindent 8 }}
        - {name: password-secret, secret: {secretName: {{ include "mainstay.fullname" . }}-passwords, defaultMode: 0440}}
        - {name: passwords, emptyDir: {medium: Memory}}
        - {name: socket, emptyDir: {medium: Memory}}
        - {name: shm, emptyDir: {medium: Memory}}
        - {name: tmp, emptyDir: {}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: {{ .Values.storage }}}
