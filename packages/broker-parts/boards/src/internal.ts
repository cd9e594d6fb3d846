export { chartsOf, contentFromLayout, layoutOf, layoutWithCharts } from "./chart-list.ts";
export { convertGrafanaDashboard } from "./grafana/dashboard.ts";
export { parseLayout } from "./layout-schema.ts";
