{{- include "mainstay.networkPolicy" (merge (dict "root" . "port" 5432) (include "mainstay.backup.network" . | fromJson) (include "postgresql.source.network" . | fromJson)) }}
