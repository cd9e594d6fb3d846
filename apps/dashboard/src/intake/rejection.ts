import type { RejectionGroup } from "@mon/proto";
import type { Language } from "../i18n/language.ts";

/** What the cause of a rejection means, and what to do about it. */
export interface Advice {
  readonly title: string;
  readonly remedy: string;
}

const zh: Readonly<Record<string, Advice>> = {
  host_id_missing: { title: "缺少主机 ID", remedy: "请在每条上报中设置 hostId。" },
  host_id_invalid: {
    title: "主机 ID 无效",
    remedy: "只能使用字母、数字、点、连字符和下划线，以字母或数字开头，最多 128 个字符。",
  },
  timestamp_missing: { title: "缺少时间戳", remedy: "请在每条上报中设置 timestampMs 或 time。" },
  timestamp_too_old: {
    title: "时间戳过旧",
    remedy: "已超出保留时长。请检查发送端时钟，或延长保留时长。",
  },
  timestamp_too_new: {
    title: "时间戳过于超前",
    remedy: "比此 Broker 快了十分钟以上。请检查双方的时钟。",
  },
  samples_missing: { title: "没有样本", remedy: "每条上报至少要包含一个样本。" },
  too_many_samples: { title: "样本过多", remedy: "每批最多发送 10,000 个样本。" },
  malformed: {
    title: "消息格式错误",
    remedy: "收到的内容不是有效的批次。请检查发送端的编码和版本。",
  },
  name_invalid: {
    title: "指标名称无效",
    remedy: "只能使用字母、数字、下划线和冒号，且不能以数字开头。",
  },
  name_too_long: { title: "指标名称过长", remedy: "名称不能超过 1,024 字节。" },
  too_many_labels: { title: "标签过多", remedy: "请在发送端删除标签，或调高 limits.labelsMax。" },
  label_name_invalid: {
    title: "标签名称无效",
    remedy: "只能使用字母、数字和下划线；以 __ 开头的名称为保留名称。",
  },
  label_value_invalid: { title: "标签值无效", remedy: "请发送有效的 UTF-8，并缩短过长的值。" },
  label_duplicate: { title: "标签重复", remedy: "同一样本中每个标签名只能出现一次。" },
  value_nan: { title: "值为 NaN", remedy: "没有数据时请不要发送该样本。" },
  value_infinite: { title: "值为无穷大", remedy: "请不要发送该样本，或发送有限的值。" },
  value_out_of_range: {
    title: "值超出范围",
    remedy: "超出了规则为该指标设定的范围。请检查传感器或规则。",
  },
  duplicate_series: {
    title: "同一上报中序列重复",
    remedy: "请用标签区分这些样本，或只发送其中一个。",
  },
  value_conflict: {
    title: "同一时间戳已有不同的值",
    remedy: "请为每个发送方设置不同的标签；如需更正数值，请先用 monctl delete 删除该样本。",
  },
  series_limit: {
    title: "序列过多",
    remedy: "该主机的序列数已达上限。请检查是否有标签包含 ID 或时间。",
  },
  memory_limit: {
    title: "内存不足，无法容纳更多序列",
    remedy:
      "请减少序列、增加 Broker 或为每个 Broker 增加内存；超过 8 GiB 或已设置该参数时，还需调高 NODE_OPTIONS 中的 --max-old-space-size。",
  },
  kind_invalid: { title: "类型未知", remedy: "请使用 KIND_GAUGE 或 KIND_COUNTER。" },
  host_not_allowed: { title: "主机未获授权", remedy: "请使用主机模式与该主机匹配的令牌或证书。" },
  field_invalid: {
    title: "字段类型错误",
    remedy: "错误信息中有字段名。请按协议定义发送，时间使用 RFC 3339 格式。",
  },
  unauthenticated: { title: "令牌缺失或无效", remedy: "请为发送端配置有效的 agent 角色令牌。" },
  permission_denied: {
    title: "权限不足",
    remedy: "请为发送端配置 agent 角色的令牌，且主机模式须与其主机匹配。",
  },
  tls_handshake: {
    title: "TLS 握手失败",
    remedy: "发送端须使用 https 和 TLS 1.3，信任 Broker 的 CA，并使用证书中的名称。",
  },
  wrong_protocol: {
    title: "协议与端口不符",
    remedy: "gRPC 请发往 gRPC 端口，HTTP/1.1 请发往 HTTP 端口；Broker 配置了证书才能使用 https。",
  },
  wrong_path: {
    title: "URL 路径错误",
    remedy:
      "Remote write 请发往 /api/v1/write，OTLP 请发往 /v1/metrics，JSON 上报请发往 /mon.v1.MonitorService/Push。",
  },
  name_refused: { title: "URL 中的主机名不被允许", remedy: "请将该名称加入 listen.hostNames。" },
  connection_limit: {
    title: "连接过多",
    remedy: "请减少连接数，或调高 limits.connectionsPerAddressMax 或 limits.connectionsMax。",
  },
  unavailable: { title: "Broker 不可用或过载", remedy: "请检查 Broker 的状态及其存储。发送端会自动重试。" },
  restarting: { title: "Broker 正在启动或停止", remedy: "请让发送端重试，或改用其他 Broker。" },
  request_timeout: { title: "请求过慢", remedy: "请检查网络和发送端的负载，或减小批次。" },
  headers_too_large: { title: "请求头过大", remedy: "请在发送端或其代理上去掉 Cookie 等较大的请求头。" },
  internal_error: { title: "内部错误", remedy: "请在 Broker 的日志中查找该错误，并作为缺陷报告。" },
  content_type: { title: "不支持的内容类型或压缩方式", remedy: "请检查发送端的 URL、编码和压缩方式。" },
  message_too_large: { title: "请求过大", remedy: "请减小批次。" },
  delta_temporality: {
    title: "Delta 时间性",
    remedy: "请将导出器的 temporality 设为 cumulative，或启用 otlp.nativeDeltas。",
  },
  series_shared: {
    title: "多个发送方写入同一序列",
    remedy: "请为每个发送方设置各自的 service.instance.id，并为每个指标使用不同的名称。",
  },
  histogram_out_of_range: {
    title: "直方图超出范围",
    remedy: "请启用 otlp.nativeHistograms，或在 otlp.histogramRanges 中扩大该指标的范围。",
  },
  native_histogram: { title: "原生直方图", remedy: "请升级集群中的所有 Broker。" },
  histogram_invalid: { title: "原生直方图无效", remedy: "请检查发送端的埋点库及其版本。" },
  too_many_buckets: {
    title: "桶过多",
    remedy: "请在发送端降低直方图的分辨率，或提高 limits.histogramBucketsMax。",
  },
  no_data: { title: "指标没有数据", remedy: "每个指标须包含 gauge、sum、histogram 或 summary。" },
  no_value: {
    title: "数据点没有值",
    remedy: "请在每个数据点中设置 asDouble 或 asInt。JSON 编码器会把 NaN 写成 null。",
  },
  outlier: { title: "异常值", remedy: "请检查传感器，或在 intake.ranges 中放宽该指标的范围。" },
};

/** Returns the translated advice for a cause, or else the English one that the broker has sent. */
export function adviceFor(
  { cause, title, remedy }: Pick<RejectionGroup, "cause" | "title" | "remedy">,
  language: Language,
): Advice {
  const capitalised = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1);
  const translated = language === "zh" ? zh[cause] : undefined;
  return translated ?? { title: capitalised(title), remedy: `${capitalised(remedy)}.` };
}

/** Identifies a row in a list of rejections. */
export function rejectionKey({ cause, protocol, hostId, address, name }: RejectionGroup): string {
  return JSON.stringify([cause, protocol, hostId || address, name]);
}
