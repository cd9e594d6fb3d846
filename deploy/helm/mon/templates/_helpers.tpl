{{/* The name of the StatefulSet, which also names the pods: a release named mon has mon-0, mon-1 … */}}
{{- define "mon.name" -}}
{{- .Release.Name | trunc 40 | trimSuffix "-" }}
{{- end }}

{{- define "mon.labels" -}}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{ include "mon.selector" . }}
{{- end }}

{{- define "mon.selector" -}}
app.kubernetes.io/name: mon
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "mon.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end }}

{{/* The DNS domain of the pods, without the cluster domain, which resolvers append. */}}
{{- define "mon.domain" -}}
{{ include "mon.name" . }}-peers.{{ .Release.Namespace }}.svc
{{- end }}

{{/*
The peer list, which is the same for all brokers on every start. The first broker forms the cluster, and the others join it.
The list has at most three entries, so that adding brokers does not change it and restart the pods.
*/}}
{{- define "mon.peers" -}}
{{- $count := .Values.autoscaling.enabled | ternary 3 (min 3 (int .Values.replicas)) }}
{{- $peers := list }}
{{- range until (int $count) }}
{{- $peers = append $peers (printf "%s-%d.%s:7401" (include "mon.name" $) . (include "mon.domain" $)) }}
{{- end }}
{{- join "," $peers }}
{{- end }}

{{- define "mon.containerSecurity" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities:
  drop: [ALL]
{{- end }}

{{/* The brokers' configuration: the settings that the pods need, overridden by .Values.config. */}}
{{- define "mon.config" -}}
{{- $settings := fromYaml (include "mon.podConfig" .) }}
{{- toYaml (mergeOverwrite $settings (deepCopy .Values.config)) }}
{{- end }}

{{- define "mon.podConfig" -}}
dataDir: /var/lib/mon
listen:
  address: 0.0.0.0
tls:
  certFile: /run/mon/broker.pem
  keyFile: /run/mon/broker.key
  clientCaFile: /etc/mon/secret/ca.pem
access:
  adminTokenFile: /etc/mon/secret/admin.token
cluster:
  listenAddress: 0.0.0.0
  tls:
    certFile: /run/mon/broker.pem
    keyFile: /run/mon/broker.key
    caFile: /etc/mon/secret/ca.pem
{{- if .Values.autoscaling.enabled }}
scaling:
  provider: kubernetes
  kubernetes:
    statefulSet: {{ include "mon.name" . }}
{{- end }}
{{- end }}

{{/*
Helm resets a field that is removed from a manifest to its default. For replicas that is 1, so enabling autoscaling would stop
the other brokers. With server-side apply (Helm 4), Helm keeps the value if another program has set it since.
*/}}
{{- define "mon.assertReplicasStay" -}}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "mon.name" .) }}
{{- $areSafe := or (not $live) (eq (dig "metadata" "annotations" "mon/replicas" "" $live) "autoscaled") }}
{{- range dig "metadata" "managedFields" list $live }}
{{- if and (eq .manager "helm") (eq .operation "Apply") (not (hasKey (dig "fieldsV1" "f:spec" dict .) "f:replicas")) }}
{{- $areSafe = true }}
{{- end }}
{{- end }}
{{- if not $areSafe }}
{{- fail (printf "autoscaling.enabled: Helm would reset the number of brokers to 1. With Helm 4, first add one by kubectl scale statefulset %s --replicas=%d" (include "mon.name" .) (add1 (int $live.spec.replicas))) }}
{{- end }}
{{- end }}
