{{- if .Values.agent.enabled }}
{{- /* These defaults repeat values.yaml, which `helm upgrade --reuse-values` takes from the previous chart. */}}
{{- $bufferSize := dig "buffer" "size" "256Mi" .Values.agent }}
{{- $bufferHostPath := dig "buffer" "hostPath" "" .Values.agent }}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ include "mon.name" . }}-agent
  labels:
    {{- include "mon.labels" . | nindent 4 }}
spec:
  selector:
    matchLabels:
      {{- include "mon.selector" . | nindent 6 }}
      app.kubernetes.io/component: agent
  updateStrategy:
    rollingUpdate:
      maxUnavailable: 10%
  template:
    metadata:
      labels:
        {{- include "mon.selector" . | nindent 8 }}
        app.kubernetes.io/component: agent
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # The agent must report the node's network and processes, not the pod's.
      hostNetwork: true
      hostPID: true
      dnsPolicy: ClusterFirstWithHostNet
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
      {{- with .Values.agent.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: agent
          image: {{ include "mon.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [mon-agent]
          args:
            - --broker=https://{{ include "mon.name" . }}.{{ .Release.Namespace }}.svc:7400
            - --host-id=$(NODE_NAME)
            - --interval={{ .Values.agent.interval }}
          env:
            - name: NODE_NAME
              valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
            - { name: MON_AGENT_CA, value: /etc/mon/agent/ca.pem }
            - { name: MON_AGENT_CERT, value: /etc/mon/agent/agent.pem }
            - { name: MON_AGENT_KEY, value: /etc/mon/agent/agent.key }
            - { name: MON_AGENT_DATA_DIR, value: /var/lib/mon-agent }
            - { name: MON_AGENT_BUFFER_SIZE, value: {{ quote $bufferSize }} }
            # This agent scrapes nothing, so these settings turn off the JIT compiler and reduce memory use.
            - { name: NODE_OPTIONS, value: --jitless --max-semi-space-size=1 --v8-pool-size=0 }
            - { name: MALLOC_ARENA_MAX, value: "1" }
          resources:
            {{- toYaml .Values.agent.resources | nindent 12 }}
          securityContext:
            {{- include "mon.containerSecurity" . | nindent 12 }}
          volumeMounts:
            - { name: secret, mountPath: /etc/mon/agent, readOnly: true }
            - { name: buffer, mountPath: /var/lib/mon-agent }
            # This mount lets the agent measure the node's file systems. Their mount points are reported with the prefix /node.
            - { name: node, mountPath: /node, readOnly: true, mountPropagation: HostToContainer }
      volumes:
        - name: secret
          secret:
            secretName: {{ .Values.agent.secretName }}
            defaultMode: 0440
        - name: buffer
          {{- with $bufferHostPath }}
          hostPath: { path: {{ quote . }}, type: Directory }
          {{- else }}
          emptyDir: {}
          {{- end }}
        - name: node
          hostPath: { path: / }
{{- end }}
