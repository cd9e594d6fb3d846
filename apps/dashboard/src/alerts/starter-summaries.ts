import type { Alert, RuleGroup } from "@mon/proto";
import type { Format } from "../i18n/format.ts";
import type { Language } from "../i18n/language.ts";
import { adviceFor } from "../intake/rejection.ts";

/**
 * The summaries of the starter rules in Chinese. `{a|b}` stands for the first of these labels that the alert has, and `{$name}` for one
 * of the values in {@link translatedAlert}.
 */
const zh: Readonly<Record<string, string | ((alert: Alert) => string)>> = {
  MonNotReady: "Broker {instance} 拒绝接收上报",
  MonCanaryFailing: ({ labels: { step } }) => {
    if (step === "write") return "Broker {instance} 无法存储自检样本";
    return step === "query"
      ? "Broker {instance} 无法查询自检样本"
      : "Broker {instance} 已确认的自检样本丢失或被更改";
  },
  MonQueriesFailing: "Broker {instance} 有 {$ratio} 的查询失败",
  MonRulesHeld: "Broker {instance} 无法存储样本，已暂停评估规则并保持告警状态",
  MonRuleFailing: "规则组 {rule_group} 中的规则 {rule} 评估失败",
  MonRuleGroupLate: "规则组 {rule_group} 的评估耗时超过其间隔",
  MonCpuBusy: "Broker {instance} 已使用可用 CPU 时间的 {$ratio}",
  MonMemoryFull: "Broker {instance} 已使用内存上限的 {$ratio}",
  MonCertificateExpires: ({ value }) =>
    `Broker {instance} 的证书 {certificate} ${value < 0 ? "已于 {$duration}前过期" : "将在 {$duration}后过期"}`,
  MonStoreUnavailable: "Broker {instance} 的存储无法写入",
  MonStoreDamaged: "Broker {instance} 的存储有 {$count} 处损坏",
  MonDiskFull: "Broker {instance} 的磁盘空间仅剩 {$ratio}",
  MonRedisShardDown: "Redis 分片 {server} 不接受来自 Broker {instance} 的写入",
  MonRedisOnlyCopy: "Redis {server} 仅在内存中保存新样本的唯一副本",
  MonRedisFull: "Redis {server} 已使用 maxmemory 的 {$ratio}",
  MonBackupLate: "Broker {instance} 距上次备份已有 {$duration}",
  MonBackupFailed: "Broker {instance} 最近一次备份失败或不完整",
  MonBackupMissing: "Broker {instance} 没有备份：已失败 {$count} 次",
  MonMembersDiffer: "Broker {instance} 在最近一小时内发现各 Broker 的复制状态不一致",
  MonBrokerIsolated: "Broker {instance} 无法连接其他 Broker 和主机",
  SenderLate: "发送方 {sender} 已停止发送或严重滞后，涉及 {$count} 台主机",
  MonHostsUnwatched: "Broker {instance} 已达到主机数上限，有 {$count} 台机器未被监控",
  ManyHostsSilent: "Broker {instance} 有 {$count} 台主机停止上报",
  MonReportsRefused: "Broker {instance} 拒绝了来自 {sender} 的写入{$advice}",
  MonSamplesRejected: "Broker {instance} 拒收了来自 {sender} 的样本{$advice}",
  MonOutliersMarked: "Broker {instance} 存储并标记了来自 {sender} 的样本{$advice}",
  MonSeriesShared:
    "Broker {instance} 发现多个发送方写入 {sender} 的同一序列，其速率因此有误：请为每个发送方设置不同的标签；使用 OpenTelemetry 时，请设置 service.instance.id",
  MonAgentRefused: "Broker {instance} 拒绝了 {sender} 的一个 agent，因为另一个 agent 正在写入相同的序列",
  MonAcksSlow: "Broker {instance} 最慢的 5% 写入至少需要 {$duration}才能确认",
  MonThroughputFallen: "Broker {instance} 存储的样本量不足之前的一半",
  MonWatchdog: "此告警始终触发，用于表明告警功能正常",
  MonBrokerDown: "Broker {broker} 已宕机",
  MonBrokerImpaired: "Broker {broker} 仍在运行，但无法正常工作：{cause}",
  MonNoLeader: "集群没有 Leader，无法就变更达成一致",
  MonElections: "集群在 15 分钟内进行了 {$count} 次 Leader 选举",
  MonClusterSplit: "最近 15 分钟内部分 Broker 之间无法连通",
  MonResultsPartial: "查询结果不完整，{$count} 条规则无法恢复告警或记录序列",
  MonTargetsUnscraped: "抓取组 {scrape_group} 有 {$count} 个目标没有 agent 抓取",
  MonCopiesMissing: ({ value }) =>
    value < 1 ? "部分数据可能没有可用副本" : "部分数据只有 {$count} 个可用副本，少于配置的数量",
  HostDown: "{instance} 已宕机",
  ManyHostsDown: "{$count} 台主机已宕机",
  TargetDown: "无法抓取任务 {job} 的目标 {instance}",
  HostDiskFull: "{instance|host} 的 {mountpoint|system_filesystem_mountpoint|volume|path} 已使用 {$ratio}",
  HostMemoryFull: "{instance|host} 的内存仅剩 {$ratio}",
  HostCpuBusy: "{instance|host} 的 CPU 使用率为 {$ratio}",
  HostClockOff: ({ value }) => `{instance} 的时钟比其 Broker ${value < 0 ? "慢" : "快"} {$duration}`,
  HostReportsLost: "{instance} 上的发送端自启动以来已丢弃 {$count} 次上报",
};

/** Returns an alert of a starter rule with its summary in the page's language. Other alerts are returned as they are. */
export function translatedAlert(
  alert: Alert,
  group: Pick<RuleGroup, "file"> | undefined,
  language: Language,
  format: Format,
): Alert {
  const { labels, annotations, value } = alert;
  const entry = language === "zh" && group?.file === "starter" ? zh[labels.alertname ?? ""] : undefined;
  // A restored alert has neither a summary nor a value until its next evaluation.
  if (entry === undefined || !annotations.summary) return alert;
  const values: Readonly<Record<string, () => string>> = {
    $ratio: () => format.value(value, "ratio"),
    $count: () => format.count(Math.round(value)),
    $duration: () => format.duration(Math.abs(value) * 1_000),
    $advice: () => {
      const { reason: cause = "" } = labels;
      const { title, remedy } = adviceFor({ cause, title: cause, remedy: "" }, language);
      return `（${title}）：${remedy}`;
    },
  };
  const summary = (typeof entry === "string" ? entry : entry(alert)).replace(
    /\{(.+?)\}/g,
    (_, names: string) =>
      values[names]?.() ??
      names
        .split("|")
        .map((name) => labels[name])
        .find(Boolean) ??
      "",
  );
  return { ...alert, annotations: { ...annotations, summary } };
}
