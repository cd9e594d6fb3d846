import type { Catalogue } from "../../i18n/language.ts";

const en = {
  title: "Add a host",
  firstTitle: "No host yet",
  description: "A host appears with its first report. There is nothing to register.",
  sender: "Sender",
  senders: { agent: "mon-agent", prometheus: "Prometheus", collector: "OpenTelemetry", curl: "curl" },
  steps: {
    agent: "Run this on the host. The command `mon-agent` is in the packages `@mon/agent` and `@mon/broker`.",
    prometheus:
      "Add this to `prometheus.yml`, and reload Prometheus. Each target appears as a host once it is scraped successfully.",
    collector: "Save this as `config.yaml` on the host, and run `otelcol-contrib --config config.yaml`.",
    curl: "Run this to send one sample for the host web-1.",
  },
  saveAuthority: {
    agent: "First save the certificate of the broker's authority on the host.",
    prometheus: "First save the certificate of the broker's authority beside prometheus.yml.",
    collector: "First save the certificate of the broker's authority in the Collector's working directory.",
    curl: "First save the certificate of the broker's authority.",
  },
  systemAuthority: "The broker uses TLS, so the host must trust the authority that signed its certificate.",
  loopback: "This works only on the broker's own machine",
  loopbackDetail:
    "The broker listens on loopback only. For other machines, set up TLS with `monctl tls init`, or on a trusted network restart it with `--listen 0.0.0.0 --insecure`.",
  address: "Address of the broker",
  addressHelp: (known: string): string =>
    `The name or IP address by which the host reaches the broker. The broker knows itself as ${known || "–"}; add other names to listen.hostNames.`,
  addressInvalid: "Enter a host name or an IP address, without a scheme or a port.",
  tokenNeeded: (placeholder: string): string =>
    `The sender needs an agent token. Create one, or put an existing one in place of ${placeholder}.`,
  askAdmin: (placeholder: string): string =>
    `The sender needs an agent token. Ask an admin for one, and put it in place of ${placeholder}.`,
  createToken: "Create agent token",
  tokenInserted: "The new token is in the text below. Copy it now, because it is not shown again.",
  waiting: "Waiting for the first data of a new host…",
  nothingArrives: "If nothing arrives within a minute, read the sender's log and the",
  rejections: "rejected samples",
  arrived: (count: number): string =>
    count === 1 ? "A new host is reporting" : `${count} new hosts are reporting`,
  allHosts: "All hosts",
};

export const messages: Catalogue<typeof en> = {
  en,
  zh: {
    title: "添加主机",
    firstTitle: "还没有主机",
    description: "主机首次上报后会自动出现，无需注册。",
    sender: "发送端",
    senders: en.senders,
    steps: {
      agent: "在主机上运行以下命令。`mon-agent` 包含在 `@mon/agent` 和 `@mon/broker` 软件包中。",
      prometheus: "将以下内容添加到 `prometheus.yml` 并重新加载 Prometheus，采集成功的目标会显示为主机。",
      collector: "在主机上将以下内容保存为 `config.yaml`，然后运行 `otelcol-contrib --config config.yaml`。",
      curl: "运行以下命令，为主机 web-1 发送一个样本。",
    },
    saveAuthority: {
      agent: "先将 Broker 的 CA 证书保存到主机上。",
      prometheus: "先将 Broker 的 CA 证书保存到 prometheus.yml 所在目录。",
      collector: "先将 Broker 的 CA 证书保存到 Collector 的工作目录。",
      curl: "先保存 Broker 的 CA 证书。",
    },
    systemAuthority: "Broker 已启用 TLS，主机必须信任签发其证书的 CA。",
    loopback: "仅适用于 Broker 所在的机器",
    loopbackDetail:
      "Broker 只监听回环地址。如需接入其他机器，请用 `monctl tls init` 配置 TLS，或在可信网络中使用 `--listen 0.0.0.0 --insecure` 重启。",
    address: "Broker 地址",
    addressHelp: (known) =>
      `主机访问 Broker 所用的域名或 IP 地址。Broker 已知的地址：${known || "–"}；其他域名需加入 listen.hostNames。`,
    addressInvalid: "请输入域名或 IP 地址，不要包含协议和端口。",
    tokenNeeded: (placeholder) => `发送端需要采集端令牌。请新建一个，或用已有令牌替换 ${placeholder}。`,
    askAdmin: (placeholder) => `发送端需要采集端令牌。请向管理员申请，并用它替换 ${placeholder}。`,
    createToken: "创建采集端令牌",
    tokenInserted: "新令牌已填入下方内容。请立即复制，之后将无法再次查看。",
    waiting: "正在等待新主机的首批数据…",
    nothingArrives: "如果一分钟内仍无数据，请查看发送端日志和",
    rejections: "被拒绝的样本",
    arrived: (count) => `${count} 台新主机已开始上报`,
    allHosts: "全部主机",
  },
};
