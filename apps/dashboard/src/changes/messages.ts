import type { Catalogue } from "../i18n/language.ts";

const counted = (count: number, noun: string): string =>
  `${count.toLocaleString("en")} ${noun}${count === 1 ? "" : "s"}`;

const en = {
  title: "What changed?",
  explore: "Explore",
  compared: (window: string, baseline: string): string => `${window}, compared with the ${baseline} before`,
  invalidWindow: "The link has an invalid start or end, so the page's time range is examined.",
  useRange: "Use the page's time range",
  grouping: "Grouping",
  byHost: "By host",
  byMetric: "By metric",
  selector: "Series selector",
  selectorPlaceholder: "All series, or region=eu, or a PromQL selector",
  invalidRequest: "Check the selector and the time range",
  apply: "Apply",
  refresh: "Refresh",
  comparing: "Comparing series…",
  sampled: (examined: string, total: string): string =>
    `Only a sample was examined: ${examined} of about ${total} series`,
  sampledHint: "Changes may be missing. To examine every series, add a selector or choose a shorter window.",
  shortened:
    "There is too little data before the window, so the start of the data is the baseline, and was not examined.",
  little: "Little changed.",
  summary: (changed: string, examined: string, hosts: number, metrics: number): string =>
    `${changed} of ${examined} series changed, in ${counted(metrics, "metric")} on ${counted(hosts, "host")}.`,
  legend: "The clearest change comes first, and the window is shaded.",
  empty: {
    nothing: "Nothing changed noticeably",
    sparse: "Too few samples to compare",
    noData: "No series in this window",
  },
  nothingHint: (count: string): string =>
    `The ${count} series that were compared behaved as they did in the period before.`,
  emptyHints: {
    sparse:
      "Samples are averaged over a minute or more, and a series needs five such values before the window, and one in it. Start later if the series are new, or choose a longer window if they report rarely.",
    noData: "Choose another time range, or a wider selector.",
  },
  mostlySparse: (count: string): string => `${count} series had too few samples to compare`,
  topOnly: (shown: number, total: string): string =>
    `These are the top ${shown} of ${total}. Add a selector to see others.`,
  groupCount: (changed: string, examined: string): string => `${changed} of ${examined} series changed`,
  showMore: (count: number): string => `Show ${count} more`,
  showFewer: "Show fewer",
  noHost: "No host",
  rose: (from: string, to: string): string => `Rose from ${from} to ${to}`,
  fell: (from: string, to: string): string => `Fell from ${from} to ${to}`,
  appeared: (value: string): string => `Appeared, at ${value}`,
  stopped: (value: string): string => `Stopped reporting; was ${value}`,
  since: (time: string): string => `from about ${time}`,
  openInExplore: "Open in Explore",
};

export const messages: Catalogue<typeof en> = {
  en,
  zh: {
    title: "有何变化？",
    explore: "探索",
    compared: (window, baseline) => `${window}，与此前 ${baseline}对比`,
    invalidWindow: "链接中的起止时间无效，已改用页面的时间范围。",
    useRange: "改用页面时间范围",
    grouping: "分组方式",
    byHost: "按主机",
    byMetric: "按指标",
    selector: "序列选择器",
    selectorPlaceholder: "全部序列，或 region=eu，或 PromQL 选择器",
    invalidRequest: "请检查选择器和时间范围",
    apply: "应用",
    refresh: "刷新",
    comparing: "正在对比序列…",
    sampled: (examined, total) => `仅抽样分析：约 ${total} 条序列中的 ${examined} 条`,
    sampledHint: "结果可能有遗漏。要分析全部序列，请添加选择器或缩短时间窗口。",
    shortened: "窗口之前的数据太少，因此以最早的一段数据作为基线，这段数据未参与分析。",
    little: "变化不大。",
    summary: (changed, examined, hosts, metrics) =>
      `${examined} 条序列中有 ${changed} 条发生变化，涉及 ${hosts} 台主机、${metrics} 个指标。`,
    legend: "按变化的显著程度排序，阴影部分为所选窗口。",
    empty: { nothing: "没有明显变化", sparse: "样本太少，无法对比", noData: "该窗口内没有序列" },
    nothingHint: (count) => `参与对比的 ${count} 条序列与此前的表现一致。`,
    emptyHints: {
      sparse:
        "样本按一分钟或更长的时段取平均，序列在窗口之前至少需要五个这样的值，窗口内至少一个。如果序列刚出现，请推后起始时间；如果上报间隔较长，请加长窗口。",
      noData: "请更换时间范围，或放宽选择器。",
    },
    mostlySparse: (count) => `${count} 条序列样本太少，无法对比`,
    topOnly: (shown, total) => `共 ${total} 项，仅显示前 ${shown} 项。添加选择器可查看其余结果。`,
    groupCount: (changed, examined) => `${examined} 条序列中有 ${changed} 条变化`,
    showMore: (count) => `再显示 ${count} 条`,
    showFewer: "收起",
    noHost: "无主机",
    rose: (from, to) => `从 ${from} 升至 ${to}`,
    fell: (from, to) => `从 ${from} 降至 ${to}`,
    appeared: (value) => `新出现，值为 ${value}`,
    stopped: (value) => `停止上报，此前为 ${value}`,
    since: (time) => `约 ${time} 开始`,
    openInExplore: "在探索中打开",
  },
};
