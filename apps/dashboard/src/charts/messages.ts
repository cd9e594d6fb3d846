import type { Catalogue } from "../i18n/language.ts";

const en = {
  noData: "No data in this time range",
  zoom: "Zoom",
  whatChanged: "What changed?",
  selection: "Selected interval",
  clearSelection: "Clear the selection",
  keys: "Arrow keys move through time, Shift selects an interval, and Enter offers actions for it.",
  plot: (title: string): string => `Chart: ${title}`,
  legend: "Series",
  isolate: "Click to show only this series",
  omitted: (shown: number, total: number): string => `Showing the ${shown} highest of ${total} series.`,
  more: (count: number): string => `and ${count} more`,
  values: (title: string): string => `${title}: values`,
  time: "Time",
  statistics: { last: "Last", min: "Min", mean: "Mean", max: "Max" },
  earlier: (name: string, duration: string): string => `${name} (${duration} earlier)`,
  explore: "Open in Explore",
};

export const messages: Catalogue<typeof en> = {
  en,
  zh: {
    noData: "此时间范围内没有数据",
    zoom: "放大",
    whatChanged: "有何变化？",
    selection: "所选时段",
    clearSelection: "清除选择",
    keys: "方向键移动时间点，按住 Shift 选择时段，Enter 显示可用操作。",
    plot: (title) => `图表：${title}`,
    legend: "序列",
    isolate: "点击仅显示此序列",
    omitted: (shown, total) => `共 ${total} 条序列，仅显示最高的 ${shown} 条。`,
    more: (count) => `另有 ${count} 条`,
    values: (title) => `${title}：数值`,
    time: "时间",
    statistics: { last: "最新", min: "最小", mean: "平均", max: "最大" },
    earlier: (name, duration) => `${name}（${duration}前）`,
    explore: "在“探索”中打开",
  },
};
