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
