import type { Catalogue } from "../i18n/language.ts";

const en = {
  title: "Scrape targets",
  hosts: "Hosts",
  search: "Search by job, URL, label or error",
  downOnly: (count: number): string => `Only those that are down (${count})`,
  withDropped: (count: number): string => `Include those dropped by relabeling (${count})`,
  problem: (hostId: string): string => `The agent on ${hostId} has a problem`,
  upOf: (up: number, all: number): string => `${up} of ${all} up`,
  state: "State",
  target: "Target",
  agent: "Agent",
  lastScrape: "Last scrape",
  states: { up: "Up", down: "Down", unknown: "Pending", dropped: "Dropped" },
  discovered: "Labels before relabeling",
  emptyJob: "This job has no targets",
  none: "No agent scrapes an exporter",
  noneDetail: "Start mon or mon-agent with --prometheus-config, and its targets appear here.",
  noMatch: "No target matches",
};

export const messages: Catalogue<typeof en> = {
  en,
  zh: {
    title: "抓取目标",
    hosts: "主机",
    search: "按任务、URL、标签或错误搜索",
    downOnly: (count) => `仅显示抓取失败的目标（${count}）`,
    withDropped: (count) => `包括被重新标记规则丢弃的目标（${count}）`,
    problem: (hostId) => `${hostId} 上的 agent 出现问题`,
    upOf: (up, all) => `${up} / ${all} 正常`,
    state: "状态",
    target: "目标",
    agent: "Agent",
    lastScrape: "上次抓取",
    states: { up: "正常", down: "失败", unknown: "等待抓取", dropped: "已丢弃" },
    discovered: "重新标记前的标签",
    emptyJob: "此任务没有目标",
    none: "没有 agent 在抓取 exporter",
    noneDetail: "使用 --prometheus-config 启动 mon 或 mon-agent 后，抓取目标会显示在这里。",
    noMatch: "没有匹配的目标",
  },
};
