name: Grafana dashboards
description: Downloads the public dashboards that the tests import, and sets GRAFANA_DASHBOARDS_DIR for the following steps.

runs:
  using: composite
  steps:
    - shell: bash
      run: |
        folder="$RUNNER_TEMP/grafana-dashboards"
        mkdir -p "$folder"
        while read -r name checksum origin; do
          curl --fail --silent --show-error --location --retry 3 --output "$folder/$name" "https://raw.githubusercontent.com/$origin"
          sha256sum --check <<< "$checksum  $folder/$name"
        done << 'END'
        cadvisor.json 8ada6624a14a545d7a66dcdc7aac9f06d8380dcdf96bce23033722a7a1e316b7 stefanprodan/dockprom/61b72678166d/grafana/provisioning/dashboards/docker_containers.json
        kubernetes.json 89b52678c34b978b621feac39eaa9fce73fbe5df3049d4472bd12db91a61958f dotdc/grafana-dashboards-kubernetes/7fc1dc8ccd23/dashboards/k8s-views-global.json
        nginx.json 320b818e67fdefb30ff5a3e278bba51ccd55c29d3a62858962d55f7ec7d25828 nginx/nginx-prometheus-exporter/9956da707319/grafana/dashboard.json
        node-exporter-full.json d5cdb9a475a9a97df332d12da68130c4dc02ef1cc9fe17d51b1d4ceb1010540a rfmoz/grafana-dashboards/4b1729d13b61/prometheus/node-exporter-full.json
        node-starsl.json 1495372f0bdf225707d4b7ee17a6886417fdddf4a90fefd4b11dc507d4283926 starsliao/Prometheus/801f289b9250/node_exporter/Node%20Exporter%20Dashboard%2020240520%20%E9%80%9A%E7%94%A8JOB%E5%88%86%E7%BB%84%E7%89%88-1716347618609.json
        postgres.json 54906f590027076f7e918bca58269ff636df7886723a1f99caf4b283c0d9fe0d prometheus-community/postgres_exporter/dbb1987e2f0d/postgres_mixin/dashboards/postgres-overview.json
        redis.json 8b4b727e4fd984cc2ca969e52ca48e5333c1882559982691c6b267c3c7a2c8cc oliver006/redis_exporter/cd5941f16199/contrib/grafana_prometheus_redis_dashboard.json
        windows.json bf1b1a5ab38d50137c160abec073e32210928a6eb5af23353f28377bac1bb4eb prometheus-community/windows_exporter/589ec15d12b2/dashboard/windows-exporter-dashboard.json
        END
        echo "GRAFANA_DASHBOARDS_DIR=$folder" >> "$GITHUB_ENV"
