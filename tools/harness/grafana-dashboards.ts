import path from "node:path";

/** The folder of public Grafana dashboards, which are not part of the repository. `.github/actions/grafana-dashboards` lists them. */
export const grafanaDashboards: string =
  process.env.GRAFANA_DASHBOARDS_DIR ?? path.resolve(import.meta.dirname, "../../../shared/configs/grafana");
