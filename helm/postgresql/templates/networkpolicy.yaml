{{- include "mainstay.networkPolicy" (merge (dict "root" . "port" 5432) (include "mainstay.backup.network" . | fromJson)) }}
