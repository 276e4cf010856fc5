{{- include "mainstay.alerts" (merge (dict "root" . "engine" "postgresql") (include "mainstay.backup.alerts" . | fromJson)) }}
