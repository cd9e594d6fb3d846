{{/* The RBAC rules that the jobs of prometheus.yml need, as JSON, by namespace. The key "" holds those for the whole cluster. */}}
{{- define "mon.scraperRules" -}}
{{- $rules := dict }}
{{- range include "mon.scrapeFiles" . | fromJsonArray }}
  {{- $file := fromYaml . }}
  {{- with $file.Error }}
    {{- fail (printf "prometheus.config: %s. Give the file with --set-file, and check it with monctl check" .) }}
  {{- end }}
  {{- range $job := $file.scrape_configs }}
    {{- $roles := list }}
    {{- range $job.kubernetes_sd_configs }}
      {{- $usesAccount := or (not (or .api_server .kubeconfig_file)) (include "mon.sendsAccountToken" .) }}
      {{- if $usesAccount }}
        {{- include "mon.addDiscoveryRules" (list $rules . $.Release.Namespace) }}
        {{- $roles = append $roles .role }}
      {{- end }}
    {{- end }}
    {{- /* Kubelets and the control plane authorise a scrape by the account's token. */}}
    {{- if include "mon.sendsAccountToken" $job }}
      {{- $kubelets := dict "apiGroups" (list "") "resources" (list "nodes/metrics") "verbs" (list "get") }}
      {{- $others := dict "nonResourceURLs" (list "/metrics") "verbs" (list "get") }}
      {{- include "mon.addRule" (list $rules "" (has "node" $roles | ternary $kubelets $others)) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- range (include "mon.scraper" . | fromJson).extraRules }}
  {{- include "mon.addRule" (list $rules "" .) }}
{{- end }}
{{- toJson $rules }}
{{- end }}

{{/* Not empty if a job or a source authenticates with the token of the pod's service account. */}}
{{- define "mon.sendsAccountToken" -}}
{{- $file := .bearer_token_file | default (.authorization | default dict).credentials_file | default "" }}
{{- if hasSuffix "kubernetes.io/serviceaccount/token" $file }}true{{ end }}
{{- end }}

{{/* Adds the rules for an entry of kubernetes_sd_configs, as docs/service-discovery.md lists them. Takes: rules, entry, own namespace. */}}
{{- define "mon.addDiscoveryRules" -}}
{{- $rules := index . 0 }}
{{- $source := index . 1 }}
{{- $byRole := dict "node" "nodes" "pod" "pods" "service" "services" "ingress" "ingresses" "endpoints" "endpoints services pods" "endpointslice" "endpointslices services pods" }}
{{- $byMetadata := dict "node" "nodes" "namespace" "namespaces" "deployment" "replicasets" "cronjob" "jobs" }}
{{- $groups := dict "endpointslices" "discovery.k8s.io" "ingresses" "networking.k8s.io" "replicasets" "apps" "jobs" "batch" }}
{{- $unknown := printf "prometheus.config: kubernetes_sd_configs has the unknown role %v. Check the file with monctl check" $source.role }}
{{- $resources := get $byRole (toString $source.role) | required $unknown | splitList " " }}
{{- range $name, $isAttached := $source.attach_metadata }}
  {{- if $isAttached }}
    {{- $resources = append $resources (get $byMetadata $name) }}
  {{- end }}
{{- end }}
{{- $scope := $source.namespaces | default dict }}
{{- $namespaces := $scope.names | default list }}
{{- if $scope.own_namespace }}
  {{- $namespaces = append $namespaces (index . 2) }}
{{- end }}
{{- range $resource := compact $resources }}
  {{- $rule := dict "apiGroups" (list (get $groups $resource)) "resources" (list $resource) "verbs" (list "list" "watch") }}
  {{- $isClusterWide := or (empty $namespaces) (has $resource (list "nodes" "namespaces")) }}
  {{- range $isClusterWide | ternary (list "") $namespaces }}
    {{- include "mon.addRule" (list $rules (toString .) $rule) }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Takes: rules, namespace, rule. */}}
{{- define "mon.addRule" -}}
{{- $rules := index . 0 }}
{{- $namespace := index . 1 }}
{{- $_ := set $rules $namespace (append (get $rules $namespace | default list) (index . 2) | uniq) }}
{{- end }}
