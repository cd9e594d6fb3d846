# The service through which agents, monctl and browsers reach any ready broker.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "mon.name" . }}
  labels:
    {{- include "mon.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector:
    {{- include "mon.selector" . | nindent 4 }}
    app.kubernetes.io/component: broker
  ports:
    - { name: grpc, port: 7400, targetPort: grpc }
    - { name: https, port: 7480, targetPort: https }
{{- $console := .Values.consoleService | default dict }}
{{- if dig "enabled" true $console }}
---
# The service through which browsers reach the console even while no broker is ready, as when the store is full.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "mon.name" . }}-console
  labels:
    {{- include "mon.labels" . | nindent 4 }}
  {{- with $console.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ $console.type | default "ClusterIP" }}
  publishNotReadyAddresses: true
  selector:
    {{- include "mon.selector" . | nindent 4 }}
    app.kubernetes.io/component: broker
  ports:
    - { name: https, port: 7480, targetPort: https }
{{- end }}
---
# The headless service through which brokers find each other, even before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "mon.name" . }}-peers
  labels:
    {{- include "mon.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "mon.selector" . | nindent 4 }}
    app.kubernetes.io/component: broker
  ports:
    - { name: peer, port: 7401, targetPort: peer }
