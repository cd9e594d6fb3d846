{{/* Which of prometheus and alertmanager have a configuration, as a JSON list. The values of an older release have neither key. */}}
{{- define "mon.fileSets" -}}
{{- $names := list }}
{{- range list "prometheus" "alertmanager" }}
{{- if (get $.Values . | default dict).config }}
{{- $names = append $names . }}
{{- end }}
{{- end }}
{{- toJson $names }}
{{- end }}

{{/* The content of a file, which the values have as a string or as nested YAML. */}}
{{- define "mon.fileText" -}}
{{- if kindIs "string" . }}{{ . }}{{ else }}{{ toYaml . }}{{ end }}
{{- end }}

{{/* The content of the files that are read only at a start: prometheus.yml, and those for scrape_config_files. A JSON list. */}}
{{- define "mon.scrapeFiles" -}}
{{- $texts := list (include "mon.fileText" .Values.prometheus.config) }}
{{- range .Values.prometheus.files }}
{{- $text := include "mon.fileText" . }}
{{- if contains "scrape_configs" $text }}
{{- $texts = append $texts $text }}
{{- end }}
{{- end }}
{{- toJson $texts }}
{{- end }}

{{/* The scrapers' values. The defaults repeat values.yaml, which `helm upgrade --reuse-values` takes from the previous chart. */}}
{{- define "mon.scraper" -}}
{{- $resources := dict "requests" (dict "cpu" "100m" "memory" "256Mi") "limits" (dict "memory" "1Gi") }}
{{- $values := dict "replicas" 2 "bufferSize" "1Gi" "resources" $resources "createRoles" true }}
{{- range $key, $value := .Values.scraper }}
{{- $_ := set $values $key $value }}
{{- end }}
{{- toJson $values }}
{{- end }}
