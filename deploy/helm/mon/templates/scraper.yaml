{{- if has "prometheus" (include "mon.fileSets" . | fromJsonArray) }}
{{- $name := include "mon.name" . }}
{{- $scraper := include "mon.scraper" . | fromJson }}
{{- $selector := printf "%s\napp.kubernetes.io/component: scraper" (include "mon.selector" .) }}
# The agents that share the targets of prometheus.yml. A StatefulSet keeps their names, and so their shares, across restarts.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}-scraper
  labels:
    {{- include "mon.labels" . | nindent 4 }}
spec:
  replicas: {{ $scraper.replicas }}
  serviceName: {{ $name }}-scraper
  podManagementPolicy: Parallel
  # With this policy, Kubernetes before 1.34 ignores minReadySeconds. The readiness probe is what keeps an update from leaving a gap.
  minReadySeconds: 30
  selector:
    matchLabels:
      {{- $selector | nindent 6 }}
  template:
    metadata:
      labels:
        {{- $selector | nindent 8 }}
      annotations:
        checksum/prometheus: {{ include "mon.scrapeFiles" . | sha256sum }}
    spec:
      serviceAccountName: {{ $name }}-scraper
      enableServiceLinks: false
      # A stopping agent first hands its targets over.
      terminationGracePeriodSeconds: 60
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile:
          type: RuntimeDefault
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with $scraper.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with $scraper.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      topologySpreadConstraints:
        {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
        - topologyKey: {{ . }}
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              {{- $selector | nindent 14 }}
        {{- end }}
      containers:
        - name: scraper
          image: {{ include "mon.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [mon-agent]
          args:
            - --broker=https://{{ $name }}.{{ .Release.Namespace }}.svc:7400
            - --ca=/etc/mon/agent/ca.pem
            - --cert=/etc/mon/agent/agent.pem
            - --key=/etc/mon/agent/agent.key
            - --host-id=$(POD_NAME)
            - --prometheus-config=/etc/prometheus/prometheus.yml
            - --scrape-group={{ $name }}
            - --data-dir=/var/lib/mon-agent
            - --buffer-size={{ $scraper.bufferSize }}
            - --listen=:7410
            # The other collectors would report the node a second time.
            - --include=uptime
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            {{- with $scraper.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - { name: http, containerPort: 7410 }
          # An agent is ready once it has discovered its targets and taken over its share. Only then does the next one stop.
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 2
            timeoutSeconds: 5
          resources:
            {{- toYaml $scraper.resources | nindent 12 }}
          securityContext:
            {{- include "mon.containerSecurity" . | nindent 12 }}
          volumeMounts:
            - { name: secret, mountPath: /etc/mon/agent, readOnly: true }
            - { name: prometheus, mountPath: /etc/prometheus, readOnly: true }
            - { name: buffer, mountPath: /var/lib/mon-agent }
            {{- with $scraper.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: secret
          secret:
            secretName: {{ .Values.agent.secretName }}
            defaultMode: 0440
        - name: prometheus
          secret:
            secretName: {{ $name }}-prometheus
            defaultMode: 0440
        - name: buffer
          emptyDir: {}
        {{- with $scraper.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}-scraper
  labels:
    {{- include "mon.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- $selector | nindent 6 }}
{{- end }}
