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

{{/*
Kubernetes stops all surplus pods at once. Unless those brokers have left the cluster, stopping two can remove every copy of some
data, and stopping half removes the Raft majority. A template cannot ask the brokers, so the operator confirms that they have left.
*/}}
{{- define "mon.assertSafeScaleDown" -}}
{{- $name := include "mon.name" . }}
{{- $wanted := int .Values.replicas }}
{{- $removed := .Values.removedBrokers | default list }}
{{- range until $wanted }}
{{- if has (printf "%s-%d" $name .) $removed }}
{{- fail (printf "removedBrokers: replicas=%d includes %s-%d. Take it off the list, or clear the list with --set-json 'removedBrokers=[]'" $wanted $name .) }}
{{- end }}
{{- end }}
{{- $current := int (dig "spec" "replicas" 0 (lookup "apps/v1" "StatefulSet" .Release.Namespace $name)) }}
{{- $stopped := list }}
{{- $areConfirmed := true }}
{{- range untilStep $wanted $current 1 }}
{{- $pod := printf "%s-%d" $name . }}
{{- $stopped = append $stopped $pod }}
{{- $areConfirmed = and $areConfirmed (has $pod $removed) }}
{{- end }}
{{- if and (not $areConfirmed) (or (gt (len $stopped) 1) (eq $wanted 1)) }}
{{- fail (printf "replicas: going from %d to %d stops %s, which can lose data or the majority. Run monctl cluster leave for each, wait until monctl cluster shows it as left, then add --set 'removedBrokers={%s}'" $current $wanted (join ", " $stopped) (join "," $stopped)) }}
{{- end }}
{{- end }}
