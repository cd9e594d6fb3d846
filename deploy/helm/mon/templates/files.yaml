{{- /* These are Secrets, because the files may contain passwords and the URLs of webhooks. */}}
{{- range $set := include "mon.fileSets" . | fromJsonArray }}
{{- $values := get $.Values $set }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "mon.name" $ }}-{{ $set }}
  labels:
    {{- include "mon.labels" $ | nindent 4 }}
data:
  {{ $set }}.yml: {{ include "mon.fileText" $values.config | b64enc | quote }}
  {{- range $file, $content := $values.files }}
  {{ quote $file }}: {{ include "mon.fileText" $content | b64enc | quote }}
  {{- end }}
{{- end }}
