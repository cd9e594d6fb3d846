# Copy this file to /etc/grafana/provisioning/datasources/. If the brokers require tokens, give Grafana a reader token.
apiVersion: 1
datasources:
  - name: mon
    type: prometheus
    access: proxy
    url: http://127.0.0.1:7480
    isDefault: true
    jsonData:
      httpMethod: POST
      timeInterval: 15s
