{{- $t := .Values.tls -}}
{{- $full := include "coordinator.fullname" . -}}
{{- $name := include "coordinator.tlsSecret" . -}}
{{- $service := printf "%s.%s.svc" $full .Release.Namespace -}}
{{- $names := list "coordinator.mainstay" $full $service "localhost" -}}
{{- if and $t.existingSecret $t.certManager.enabled }}{{ fail "tls: existingSecret and certManager.enabled exclude each other: choose one" }}{{ end -}}
{{- range $person, $role := $t.people }}
{{- if not (has $role (list "viewer" "operator" "admin")) }}{{ fail (printf "tls.people.%s: %v is not a role: write viewer, operator or admin" $person $role) }}{{ end }}
{{- if has $person (list "ca" "tls" "config" "lock" "clusters") }}{{ fail (printf "tls.people.%s: the name is taken by another object: choose another" $person) }}{{ end }}
{{- end }}
{{- if $t.certManager.enabled }}
{{- if not $t.certManager.issuerRef.name }}{{ fail "tls.certManager.issuerRef.name is missing: name the Issuer that signs for the coordinator and for people" }}{{ end }}
{{- $all := dict $name $names }}
{{- range $person, $role := $t.people }}{{ $_ := set $all (printf "%s-%s" $full $person) (list (printf "%s.mainstay" $role)) }}{{ end }}
{{- range $secret, $dns := $all }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "coordinator.metadata" (dict "root" $ "name" $secret) | nindent 2 }}
spec:
  secretName: {{ $secret | quote }}
  commonName: {{ eq $secret $name | ternary "coordinator" (trimPrefix (printf "%s-" $full) $secret) }}
  issuerRef:
    {{- toYaml $t.certManager.issuerRef | nindent 4 }}
  duration: {{ $t.certManager.duration }}
  renewBefore: {{ $t.certManager.renewBefore }}
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
  usages: [digital signature, key encipherment, client auth{{ if eq $secret $name }}, server auth{{ end }}]
  dnsNames:
    {{- toYaml $dns | nindent 4 }}
{{- end }}
{{- else if not $t.existingSecret }}
{{/* Generated once: an upgrade finds what is in the cluster. The authority's key is kept, so that people can be added. */}}
{{- $caName := printf "%s-ca" $full }}
{{- $haveCa := (lookup "v1" "Secret" .Release.Namespace $caName).data | default dict }}
{{- $ca := dict }}
{{- if and (index $haveCa "tls.crt") (index $haveCa "tls.key") }}
{{- $ca = buildCustomCert (index $haveCa "tls.crt") (index $haveCa "tls.key") }}
{{- else }}
{{- $ca = genCAWithKey (printf "mainstay coordinator %s/%s" .Release.Namespace $full) (int $t.days) (genPrivateKey "ecdsa") }}
{{- end }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "coordinator.metadata" (dict "root" . "name" $caName) | nindent 2 }}
type: kubernetes.io/tls
data:
  tls.crt: {{ b64enc $ca.Cert }}
  tls.key: {{ b64enc $ca.Key }}
{{- $all := dict $name (dict "cn" "coordinator" "dns" $names) }}
{{- range $person, $role := $t.people }}{{ $_ := set $all (printf "%s-%s" $full $person) (dict "cn" $person "dns" (list (printf "%s.mainstay" $role))) }}{{ end }}
{{- range $secret, $what := $all }}
{{- $have := (lookup "v1" "Secret" $.Release.Namespace $secret).data | default dict }}
{{- $made := printf "%s %s" $what.cn (join "," $what.dns) | sha256sum | trunc 16 }}
{{- $old := ((lookup "v1" "Secret" $.Release.Namespace $secret).metadata | default dict).annotations | default dict }}
{{- $data := dict }}
{{- if and (index $have "tls.crt") (eq (index $old "mainstay.io/names" | default "") $made) (eq (index $have "ca.crt" | default "") (b64enc $ca.Cert)) }}
{{- $data = pick $have "ca.crt" "tls.crt" "tls.key" }}
{{- else }}
{{- $cert := genSignedCertWithKey $what.cn (list) $what.dns (int $t.days) $ca (genPrivateKey "ecdsa") }}
{{- $data = dict "ca.crt" (b64enc $ca.Cert) "tls.crt" (b64enc $cert.Cert) "tls.key" (b64enc $cert.Key) }}
{{- end }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "coordinator.metadata" (dict "root" $ "name" $secret "annotations" (dict "mainstay.io/names" $made)) | nindent 2 }}
type: kubernetes.io/tls
data:
  {{- toYaml $data | nindent 2 }}
{{- end }}
{{- end }}
