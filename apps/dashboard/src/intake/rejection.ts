import { Reason } from "@mon/proto";
import type { Catalogue, Language } from "../i18n/language.ts";

/** What a reason for a rejection means, and what to do about it. */
export interface Advice {
  readonly title: string;
  readonly remedy: string;
}

type Advices = Readonly<Record<Reason, Advice>>;

const en: Advices = {
  [Reason.UNSPECIFIED]: { title: "Reason", remedy: "Update this page to learn what it means." },
  [Reason.HOST_ID_MISSING]: { title: "Host id missing", remedy: "Set hostId in every report." },
  [Reason.HOST_ID_INVALID]: {
    title: "Host id invalid",
    remedy: "Use letters, digits, dot, dash and underscore; start with a letter or digit; at most 128.",
  },
  [Reason.TIMESTAMP_MISSING]: {
    title: "Timestamp missing",
    remedy: "Set timestampMs or time in every report.",
  },
  [Reason.TIMESTAMP_TOO_OLD]: {
    title: "Timestamp too old",
    remedy: "It is older than the retention. Check the sender's clock, or lengthen the retention.",
  },
  [Reason.TIMESTAMP_TOO_NEW]: {
    title: "Timestamp too far ahead",
    remedy: "It is more than ten minutes ahead of this broker. Check both clocks.",
  },
  [Reason.SAMPLES_MISSING]: { title: "No samples", remedy: "Send at least one sample in each report." },
  [Reason.TOO_MANY_SAMPLES]: { title: "Too many samples", remedy: "Send at most 10,000 samples in a batch." },
  [Reason.MALFORMED]: {
    title: "Malformed message",
    remedy: "The message is not a valid batch. Check the sender's encoding and version.",
  },
  [Reason.NAME_INVALID]: {
    title: "Metric name invalid",
    remedy: "Use letters, digits, underscore and colon; do not start with a digit.",
  },
  [Reason.NAME_TOO_LONG]: { title: "Metric name too long", remedy: "Keep names within 1,024 bytes." },
  [Reason.TOO_MANY_LABELS]: { title: "Too many labels", remedy: "Use at most 32 labels on a sample." },
  [Reason.LABEL_NAME_INVALID]: {
    title: "Label name invalid",
    remedy: "Use letters, digits and underscore; names that start with __ are reserved.",
  },
  [Reason.LABEL_VALUE_INVALID]: {
    title: "Label value invalid",
    remedy: "Send valid UTF-8 of at most 2,048 bytes.",
  },
  [Reason.LABEL_DUPLICATE]: { title: "Duplicate label", remedy: "Use each label name once on a sample." },
  [Reason.VALUE_NAN]: {
    title: "Value is NaN",
    remedy: "Leave the sample out when there is nothing to report.",
  },
  [Reason.VALUE_INFINITE]: {
    title: "Value is infinite",
    remedy: "Leave the sample out, or send a finite value.",
  },
  [Reason.VALUE_OUT_OF_RANGE]: {
    title: "Value out of range",
    remedy: "It is outside the range that a rule sets for its metric. Check the sensor or the rule.",
  },
  [Reason.DUPLICATE_SERIES]: {
    title: "Duplicate series in a report",
    remedy: "Distinguish the samples by a label, or send one of them.",
  },
  [Reason.SERIES_LIMIT]: {
    title: "Too many series",
    remedy: "The host has reached its limit of series. Look for a label that holds ids or times.",
  },
  [Reason.KIND_INVALID]: { title: "Kind unknown", remedy: "Use KIND_GAUGE or KIND_COUNTER." },
  [Reason.HOST_NOT_ALLOWED]: {
    title: "Host not allowed",
    remedy: "Use a token or certificate whose host pattern matches this host.",
  },
  [Reason.FIELD_INVALID]: {
    title: "Field has the wrong type",
    remedy: "The message names the field. Send it with the type that the API defines, and times as RFC 3339.",
  },
};

const zh: Advices = {
  [Reason.UNSPECIFIED]: { title: "原因", remedy: "请刷新页面以查看其含义。" },
  [Reason.HOST_ID_MISSING]: { title: "缺少主机 ID", remedy: "请在每条上报中设置 hostId。" },
  [Reason.HOST_ID_INVALID]: {
    title: "主机 ID 无效",
    remedy: "只能使用字母、数字、点、连字符和下划线，以字母或数字开头，最多 128 个字符。",
  },
  [Reason.TIMESTAMP_MISSING]: { title: "缺少时间戳", remedy: "请在每条上报中设置 timestampMs 或 time。" },
  [Reason.TIMESTAMP_TOO_OLD]: {
    title: "时间戳过旧",
    remedy: "已超出保留时长。请检查发送端时钟，或延长保留时长。",
  },
  [Reason.TIMESTAMP_TOO_NEW]: {
    title: "时间戳过于超前",
    remedy: "比此 Broker 快了十分钟以上。请检查双方的时钟。",
  },
  [Reason.SAMPLES_MISSING]: { title: "没有样本", remedy: "每条上报至少要包含一个样本。" },
  [Reason.TOO_MANY_SAMPLES]: { title: "样本过多", remedy: "每批最多发送 10,000 个样本。" },
  [Reason.MALFORMED]: {
    title: "消息格式错误",
    remedy: "收到的内容不是有效的批次。请检查发送端的编码和版本。",
  },
  [Reason.NAME_INVALID]: {
    title: "指标名称无效",
    remedy: "只能使用字母、数字、下划线和冒号，且不能以数字开头。",
  },
  [Reason.NAME_TOO_LONG]: { title: "指标名称过长", remedy: "名称不能超过 1,024 字节。" },
  [Reason.TOO_MANY_LABELS]: { title: "标签过多", remedy: "每个样本最多使用 32 个标签。" },
  [Reason.LABEL_NAME_INVALID]: {
    title: "标签名称无效",
    remedy: "只能使用字母、数字和下划线；以 __ 开头的名称为保留名称。",
  },
  [Reason.LABEL_VALUE_INVALID]: { title: "标签值无效", remedy: "请发送不超过 2,048 字节的有效 UTF-8。" },
  [Reason.LABEL_DUPLICATE]: { title: "标签重复", remedy: "同一样本中每个标签名只能出现一次。" },
  [Reason.VALUE_NAN]: { title: "值为 NaN", remedy: "没有数据时请不要发送该样本。" },
  [Reason.VALUE_INFINITE]: { title: "值为无穷大", remedy: "请不要发送该样本，或发送有限的值。" },
  [Reason.VALUE_OUT_OF_RANGE]: {
    title: "值超出范围",
    remedy: "超出了规则为该指标设定的范围。请检查传感器或规则。",
  },
  [Reason.DUPLICATE_SERIES]: {
    title: "同一上报中序列重复",
    remedy: "请用标签区分这些样本，或只发送其中一个。",
  },
  [Reason.SERIES_LIMIT]: {
    title: "序列过多",
    remedy: "该主机的序列数已达上限。请检查是否有标签包含 ID 或时间。",
  },
  [Reason.KIND_INVALID]: { title: "类型未知", remedy: "请使用 KIND_GAUGE 或 KIND_COUNTER。" },
  [Reason.HOST_NOT_ALLOWED]: { title: "主机未获授权", remedy: "请使用主机模式与该主机匹配的令牌或证书。" },
  [Reason.FIELD_INVALID]: {
    title: "字段类型错误",
    remedy: "错误信息中有字段名。请按协议定义发送，时间使用 RFC 3339 格式。",
  },
};

const ADVICE: Catalogue<Advices> = { en, zh };

/** Returns what a reason means, and what to do about it. A reason of a newer broker is named by its number. */
export function adviceFor(reason: number, language: Language = "en"): Advice {
  const unknown = ADVICE[language][Reason.UNSPECIFIED];
  const known: Readonly<Record<number, Advice>> = ADVICE[language];
  return known[reason] ?? { ...unknown, title: `${unknown.title} ${reason}` };
}
