export { hasLayout } from "./boards-command.ts";
export { chartsOf, contentFromLayout, layoutOf, layoutWithCharts } from "./chart-list.ts";
export { isExtended, withoutExtensions } from "./extensions.ts";
export { convertGrafanaDashboard } from "./grafana/dashboard.ts";
export { parseLayout } from "./layout-schema.ts";
