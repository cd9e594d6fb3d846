import { QueryState } from "@mon/proto";
import type { Catalogue } from "../../i18n/language.ts";

const en = {
  running: "Running queries",
  noneRunning: "No query is running",
  slow: "Slow queries",
  slowHelp:
    "The recent queries of all brokers that took a second or more, were refused memory, or were cancelled.",
  noneSlow: "No recent slow queries",
  query: "Query",
  state: "State",
  started: "Started",
  duration: "Duration",
  waited: "Waited",
  samples: "Samples",
  memory: "Memory",
  actions: "Actions",
  cancel: "Cancel query",
  cancelEffect: "Its caller gets an error.",
  states: {
    [QueryState.UNSPECIFIED]: "",
    [QueryState.WAITING]: "Waiting",
    [QueryState.RUNNING]: "Running",
    [QueryState.SENDING]: "Sending",
    [QueryState.FINISHED]: "Finished",
    [QueryState.FAILED]: "Failed",
    [QueryState.CANCELLED]: "Cancelled",
  } as Record<QueryState, string>,
};

export const messages: Catalogue<typeof en> = {
  en,
  zh: {
    running: "正在运行的查询",
    noneRunning: "没有正在运行的查询",
    slow: "慢查询",
    slowHelp: "所有 Broker 上最近耗时一秒以上、因内存不足被拒绝或被取消的查询。",
    noneSlow: "最近没有慢查询",
    query: "查询",
    state: "状态",
    started: "开始时间",
    duration: "耗时",
    waited: "等待",
    samples: "样本数",
    memory: "内存",
    actions: "操作",
    cancel: "取消查询",
    cancelEffect: "调用方将收到错误。",
    states: {
      [QueryState.UNSPECIFIED]: "",
      [QueryState.WAITING]: "等待中",
      [QueryState.RUNNING]: "运行中",
      [QueryState.SENDING]: "发送中",
      [QueryState.FINISHED]: "已完成",
      [QueryState.FAILED]: "失败",
      [QueryState.CANCELLED]: "已取消",
    },
  },
};
