import type { Catalogue } from "../i18n/language.ts";

const en = {
  close: "Close",
  cancel: "Cancel",
  discardTitle: "Discard your changes?",
  discard: "Discard",
  keepEditing: "Keep editing",
  copy: "Copy",
  copied: "Copied",
  copyFailed: "The browser does not allow copying. Select the text and copy it by hand.",
  loading: "Loading…",
  failed: "Could not be loaded",
  refreshFailed: "Could not be refreshed",
  actionFailed: "The request failed",
  unconfirmed: "The broker did not confirm the change",
  unconfirmedHint: (reason: string): string =>
    `It may still take effect. Check that the broker, or a majority of its cluster, is running, and try again. (${reason})`,
  retry: "Try again",
  gap: (metric: string, from: string, to: string): string =>
    `${metric} has a gap: its rule did not run from ${from} to ${to}`,
  earlierGaps: (metric: string, count: number): string => `${metric} has earlier gaps too: ${count}`,
  partial: "The result may be incomplete",
  newTab: "(opens in a new tab)",
  breadcrumbs: "Breadcrumbs",
  nothing: "Nothing to show",
  changedBy: (name: string): string => `Changed by ${name}`,
};

export const messages: Catalogue<typeof en> = {
  en,
  zh: {
    close: "关闭",
    cancel: "取消",
    discardTitle: "放弃所做的修改？",
    discard: "放弃",
    keepEditing: "继续编辑",
    copy: "复制",
    copied: "已复制",
    copyFailed: "浏览器不允许自动复制，请选中文本后手动复制。",
    loading: "加载中…",
    failed: "加载失败",
    refreshFailed: "刷新失败",
    actionFailed: "请求失败",
    unconfirmed: "Broker 未确认此次修改",
    unconfirmedHint: (reason) =>
      `修改仍可能生效。请确认 Broker（或集群中的多数节点）正在运行，然后重试。（${reason}）`,
    retry: "重试",
    gap: (metric, from, to) => `${metric} 存在缺口：其规则在 ${from} 至 ${to} 期间未运行`,
    earlierGaps: (metric, count) => `${metric} 另有 ${count} 处更早的缺口`,
    partial: "结果可能不完整",
    newTab: "（在新标签页中打开）",
    breadcrumbs: "面包屑导航",
    nothing: "暂无数据",
    changedBy: (name) => `修改者 ${name}`,
  },
};
