# Copy this file to /etc/grafana/provisioning/dashboards/, and the dashboards in deploy/grafana to the path below.
apiVersion: 1
providers:
  - name: mon
    type: file
    options:
      path: /var/lib/grafana/dashboards/mon
