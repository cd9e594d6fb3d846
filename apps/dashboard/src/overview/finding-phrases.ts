/** The clauses of the broker's findings in Chinese, in the syntax of `Phrasebook`. A test compares them with the broker's source. */
export const FINDING_PHRASES: Readonly<Record<string, string>> = {
  // Parts of other phrases
  "# day|# days": "$1 天",
  "# hour|# hours": "$1 小时",
  "# minute|# minutes": "$1 分钟",
  "# second|# seconds": "$1 秒",
  "# more of the same kind": "另有 $1 个同类问题",
  "on [], <>": "在 $1 上，$2",

  // The store
  "reports are refused|all reports are refused": "上报被拒绝",
  "the reports of some hosts are refused": "部分主机的上报被拒绝",
  "other brokers store the reports that this one receives": "此 Broker 收到的上报由其他 Broker 存储",
  "the samples of an earlier release are still being moved to the new layout in Redis":
    "旧版本的样本仍在迁移到 Redis 的新布局",
  "the samples of an earlier release before {} are still being moved to the new layout in Redis":
    "旧版本在 $1 之前的样本仍在迁移到 Redis 的新布局",
  "queries over that time are partial, rules that read it wait, and backups fail":
    "涉及该时段的查询结果不完整，读取该时段的规则会等待，备份会失败",
  "this broker starts the migration by itself once the last of them has stopped":
    "它们全部停止后，此 Broker 会自动开始迁移",
  "reports go to the other shards, and queries that need this one may fail":
    "上报写入其他分片，需要此分片的查询可能失败",
  "the store is not open": "存储尚未打开",
  "the store recovers by itself once the cause is fixed": "排除原因后，存储会自动恢复",
  "run `monctl store losses`, then restore a backup or accept the loss, unless other brokers can repair it":
    "运行 `monctl store losses`；如果其他 Broker 无法修复，请恢复备份或接受数据丢失",
  "wait for the reshard, or run redis-cli --cluster fix if it was interrupted":
    "请等待重新分片完成；如果已中断，请运行 redis-cli --cluster fix",
  "change that setting of Redis": "请修改 Redis 的该项设置",
  "the broker then accepts reports within seconds": "Broker 随后会在几秒内恢复接收上报",
  "raise maxmemory, or <>": "请调高 maxmemory，或$1",
  "free some space or enlarge the disk, or delete series, or <>": "请释放空间、扩容磁盘、删除序列，或$1",
  "lower store.retentionMs and run monctl store apply-retention":
    "调低 store.retentionMs；调低后运行 monctl store apply-retention",
  "start or add a replica": "请启动或添加副本",
  "start or add a replica, or lower min-replicas-to-write": "请启动或添加副本，或调低 min-replicas-to-write",
  "start or add a replica, or lower store.redis.copies": "请启动或添加副本，或调低 store.redis.copies",
  "check the disk of that Redis server, which cannot save its data":
    "该 Redis 服务器无法保存数据，请检查其磁盘",
  "redis at <> uses #% of its maxmemory of # MiB": "Redis $1 已使用 maxmemory（$3 MiB）的 $2%",
  "{} (and # more)": "$1（及另外 $2 个）",
  "<>, and is forecast to reach it on {}": "$1，预计于 $2 用尽",
  "a full server refuses reports, or deletes data if it has an eviction policy":
    "内存用尽的服务器会拒绝上报；如果设有淘汰策略，则会删除数据",
  "raise maxmemory or lower store.retentionMs": "请调高 maxmemory 或调低 store.retentionMs",
  "monctl usage shows what takes the space": "monctl usage 可显示空间占用",
  "redis at {} has the only copy of new samples, in memory: a restart or failover loses them":
    "新样本的唯一副本在 Redis $1 的内存中：重启或故障转移会使其丢失",
  "start its replica, or set appendonly yes": "请启动其副本，或设置 appendonly yes",
  "a failover in a Redis Cluster needs # primaries, and this one has #: writes stop if a primary fails":
    "Redis Cluster 的故障转移需要 $1 个主节点，当前只有 $2 个：主节点故障时写入将停止",
  "add primaries": "请添加主节点",
  "redis at {} has # {} in sync, the minimum for []: one more failure stops its writes":
    "Redis $1 有 $2 个已同步的副本，恰为 $4 的下限：再发生一次故障，写入就会停止",
  "redis at {} has no replica in sync: writes stop if it fails":
    "Redis $1 没有已同步的副本：它发生故障时写入将停止",
  "redis at {} has too few reachable sentinels for a failover: writes stop if it fails":
    "Redis $1 的可用哨兵不足以完成故障转移：它发生故障时写入将停止",
  "redis at {} has no replica in sync that can be promoted: writes stop if it fails":
    "Redis $1 没有可被提升的已同步副本：它发生故障时写入将停止",
  "redis at {} has no usable replica left for a failover: writes stop if it fails":
    "Redis $1 已没有可用于故障转移的副本：它发生故障时写入将停止",
  "add a replica, or change {} {} on {}": "请添加副本，或修改 $3 上的 $1 $2",
  "the broker cannot connect to the replica {} ([]): writes stop after a failover to it":
    "Broker 无法连接副本 $1（$2）：故障转移到该副本后写入将停止",
  "make it reachable at that address": "请确保可通过该地址访问它",
  "the replica {} refuses the broker ([]): writes stop after a failover to it":
    "副本 $1 拒绝 Broker（$2）：故障转移到该副本后写入将停止",
  "give it the Redis user of the primary, and save that user":
    "请在其上创建与主节点相同的 Redis 用户，并保存该用户",
  "give that server the Redis user and password of the broker, and save that user":
    "请在该服务器上创建 Broker 使用的 Redis 用户和密码，并保存该用户",
  "the replica {} has maxmemory-policy {}: it may delete acknowledged samples after a failover to it":
    "副本 $1 的 maxmemory-policy 为 $2：故障转移到该副本后可能删除已确认的样本",
  "start or add sentinels": "请启动或添加哨兵",
  "redis at {} has maxmemory-policy {}: at # bytes it deletes what it had acknowledged":
    "Redis $1 的 maxmemory-policy 为 $2：达到 $3 字节时会删除已确认的数据",
  "set noeviction": "请设为 noeviction",
  "redis at {} persists nothing: a restart empties it": "Redis $1 未启用持久化：重启会清空数据",
  "redis at {} saves snapshots only: a crash loses all that came since the last one":
    "Redis $1 只保存快照：崩溃会丢失上次快照之后的全部数据",
  "set appendonly yes|set appendonly yes, or save": "请设置 appendonly yes",

  // Retention, backups and state files
  "the retention is shortened ({})": "保留时长已缩短（$1）",
  "the store has older data than its retention allows (store.retentionMs is {})":
    "存储中有超出保留时长的数据（store.retentionMs 为 $1）",
  "<> will be deleted <>": "$1将$2删除",
  "older data": "较旧的数据",
  "about {} (#% of this broker's store)": "约 $1 的数据（占此 Broker 存储的 $2%）",
  "about {} (#% of this broker's store) in # series": "$3 条序列中约 $1 的数据（占此 Broker 存储的 $2%）",
  "# silent host|# silent hosts": "$1 台已停止上报的主机",
  "<> and # silent host|<> and # silent hosts": "$1以及 $2 台已停止上报的主机",
  "it takes effect <>": "该变更将$1生效",
  "at {}, in <>": "于 $1（$2后）",
  now: "立即",
  "none of the data in this broker's store is affected yet": "此 Broker 存储中的数据尚未受到影响",
  "to keep the data, restore the previous value before then": "如需保留数据，请在此之前恢复原值",
  "to delete it now, run monctl store apply-retention": "如需立即删除，请运行 monctl store apply-retention",
  "no backups are scheduled on []": "$1 未安排定时备份",
  "the backups of the other brokers may lack some of the cluster's samples":
    "其他 Broker 的备份可能缺少集群的部分样本",
  "give all brokers one schedule: monctl config set store.backup.everyMs=1d":
    "请为所有 Broker 设置相同的备份计划；运行 monctl config set store.backup.everyMs=1d",
  "the backups of [] go to the data directory": "$1 的备份保存在数据目录中",
  "they would be lost with the disk, unlike those of the other brokers":
    "与其他 Broker 的备份不同，它们会随磁盘一起丢失",
  "set store.backup.directory in the configuration file there, and restart the broker":
    "请在其配置文件中设置 store.backup.directory，然后重启 Broker",
  "no complete backup is known": "没有已知的完整备份",
  "the newest complete backup is <> old": "最近的完整备份在 $1前",
  "the last scheduled backup is incomplete": "最近一次定时备份不完整",
  "the last scheduled backup failed": "最近一次定时备份失败",
  "fix the cause: the backup is repeated, and the complete backups are kept until then":
    "请排除原因：备份会重试，在此之前完整的备份会保留",
  "create store.backup.directory for the broker's user": "请为 Broker 的用户创建 store.backup.directory",
  "under systemd, list it in ReadWritePaths and restart the broker":
    "使用 systemd 时，请将其加入 ReadWritePaths 并重启 Broker",
  "free some space in store.backup.directory, or delete old backups and lower store.backup.keep":
    "请释放 store.backup.directory 的空间，或删除旧备份并调低 store.backup.keep",
  "check the store and the store.backup settings: the backup is tried again every minute":
    "请检查存储和 store.backup 设置：备份每分钟重试一次",
  "{} was unreadable at an earlier start": "$1 在之前一次启动时无法读取",
  "{} is left from when this broker was standalone": "$1 是此 Broker 单机运行时留下的",
  "{} is unreadable ({})": "$1 无法读取（$2）",
  "its [] may be missing": "其中的 $1 可能缺失",
  "the cluster has not adopted its []": "其中的 $1 尚未并入集群",
  "run monctl adopt on this broker, or delete the file":
    "请在此 Broker 上运行 monctl adopt；也可以删除该文件",
  "repair the file and run monctl adopt on this broker, or restore a backup and delete the file":
    "请修复该文件并在此 Broker 上运行 monctl adopt；也可以恢复备份并删除该文件",

  // Clocks, certificates, connections and the configuration
  "set the clock, and have NTP keep it right": "请校正时钟，并使用 NTP 保持同步",
  "check the clock": "请检查时钟",
  "if it is wrong, set it, and have NTP keep it right": "如果不准，请校正并使用 NTP 保持同步",
  "this clock is # s from the median of the other brokers'": "本机时钟与其他 Broker 的中位数相差 $1 秒",
  "this clock is # s from the store's": "本机时钟与存储的时钟相差 $1 秒",
  "this clock is <> ahead of the last known time: no data is deleted by it until agents on other machines agree with it, or the broker has run for 24 hours":
    "本机时钟比上次已知的时间快 $1：在其他机器上的 Agent 与之一致或 Broker 运行满 24 小时之前，不会据此删除数据",
  "this clock is <> behind: reports that are too new for it are refused until it is right":
    "本机时钟慢了 $1：校正之前，时间过新的上报会被拒绝",
  "the certificate of {} has expired": "$1 的证书已过期",
  "the certificate of {} expires in <>": "$1 的证书将在 $2后过期",
  "callers refuse to connect": "调用方会拒绝连接",
  "callers refuse to connect from then on": "届时调用方会拒绝连接",
  "replace the file: the new certificate is used within seconds": "请替换该文件：新证书会在几秒内生效",
  "the limit on open files (#, of which clients get #)": "打开文件数上限 $1，其中客户端可用 $2",
  "closed # {} at <>, most recently from {} on port #":
    "因达到上限（$3）关闭了 $1 个连接，最近一个来自 $4，端口 $5",
  "refused # {} near <>, most recently from {} on port #":
    "因接近上限（$3）拒绝了 $1 个请求，最近一个来自 $4，端口 $5",
  "those clients got no response": "这些客户端未收到响应",
  "those clients were told to try again": "已通知这些客户端重试",
  "have the clients open fewer connections, or raise {}": "请减少客户端的连接数，或调高 $1",
  "have the clients open fewer connections, or raise that limit with LimitNOFILE or ulimit -n":
    "请减少客户端的连接数，或用 LimitNOFILE 或 ulimit -n 调高该上限",
  "refused # HTTP request with the {} {}|refused # HTTP requests with the {} {}":
    "拒绝了 $1 个 $2 为 $3 的 HTTP 请求",
  "if this name is the broker's, add it to listen.hostNames":
    "如果这是 Broker 的名称，请将其加入 listen.hostNames",
  "configuration version # is rolled back in <>": "配置版本 $1 将在 $2后回滚",
  "to keep it run monctl config confirm": "如需保留，请运行 monctl config confirm",
  "a restart is needed for []": "$1 需要重启才能生效",
  "restart this broker": "请重启此 Broker",
  "{} is {} in {}, and monctl config has set {}": "$1 在 $3 中为 $2，但已通过配置变更设为 $4",
  "remove it there, or run monctl config unset": "请在该处删除它；也可以运行 monctl config unset",
  "correct it: the broker keeps using its previous configuration": "请修正：Broker 仍在使用之前的配置",
  "{} is {} here, which has no effect": "此处的 $1 为 $2，但不起作用",
  "the cluster has {}": "集群的值为 $1",
  "the cluster has none": "集群未设置该值",
  "run `{}` to change it, or correct the key": "如需更改，请运行 `$1`；也可以修正该配置项",

  // Rules and notifications
  "correct it: it is read again within seconds|correct the file: it is read again within seconds":
    "请修正该文件：几秒内会重新读取",
  "see monctl alert rules": "请查看 monctl alert rules",
  "on broker {} <>": "在 Broker $1 上，$2",
  "rules are held: no samples can be stored through this broker": "规则已暂停：无法通过此 Broker 存储样本",
  "rules are held: the broker waits for the samples that senders have buffered":
    "规则已暂停：Broker 正在等待发送端缓存的样本",
  "rules are held: the broker is stopping": "规则已暂停：Broker 正在停止",
  "query results are partial, so # {} cannot resolve alerts or record series":
    "查询结果不完整，因此 $1 条规则无法恢复告警或记录序列",
  "the rule group {} is late: it takes longer than its interval": "规则组 $1 已延迟：耗时超过了其间隔",
  "the rule {} of the group {} fails: {}": "规则组 $2 中的规则 $1 评估失败：$3",
  "a notification to {} failed": "发给 $1 的通知失败",
  "a notification to {} reached only some recipients": "发给 $1 的通知只送达了部分收件人",
  "# {} to notify {} failed in the last hour": "最近一小时内通知 $3 失败了 $1 次",
  "# {} for the rate limit of {}": "$1 条通知正因 $3 的速率限制而等待",
  "posted alerts are refused": "外部推送的告警被拒绝",
  "see monctl alert deliveries": "请查看 monctl alert deliveries",
  "see monctl alert deliveries, and check a correction with monctl alert send-test":
    "请查看 monctl alert deliveries，并用 monctl alert send-test 验证修改",
  "`{}` says why": "详情见 `$1`",
  "`{}` lists them": "可用 `$1` 列出",

  // Senders and their samples
  "writes from [] were refused ({})": "来自 $1 的写入被拒收（$2）",
  "samples from [] were rejected ({})": "来自 $1 的样本被拒绝（$2）",
  "samples from [] were stored and marked ({})": "来自 $1 的样本已存储并标记（$2）",
  "writes from some senders were refused ({})": "部分发送端的写入被拒收（$1）",
  "samples from some senders were rejected ({})": "部分发送端的样本被拒绝（$1）",
  "samples from some senders were stored and marked ({})": "部分发送端的样本已存储并标记（$1）",
  "1 refusal <> ({})|1 rejection <> ({})|1 outlier <> ({})": "$1 发生 1 次（$2）",
  "# refusals <> (the last: {})|# rejections <> (the last: {})|# outliers <> (the last: {})":
    "$2 共 $1 次（最近一次：$3）",
  "at {} UTC": "$1 UTC",
  "from {} UTC to {} UTC": "$1 至 $2 UTC",
  "monctl rejections has the details": "详情见 monctl rejections",
  "# sample collided, most recently <>|# samples collided, most recently <>": "$1 个样本冲突，最近一次：$2",
  "senders also wrote <>": "发送端还写入了：$1",
  "{} of {} with different histograms": "$2 的 $1 有不同的直方图",
  "{} of {} twice in one request": "$2 的 $1 在同一请求中出现两次",
  "{} of {} with the values []": "$2 的 $1，取值为 $3",
  "a series keeps one value for each timestamp": "一条序列在每个时间戳只保留一个值",
  "the values of several senders alternate in one series, which makes its rates wrong":
    "多个发送端的值在同一序列中交替出现，导致速率错误",
  "give each sender a label of its own": "请为每个发送端设置各自的标签",
  "if different names are translated to this one, rename one or set intake.keepNames":
    "如果不同的名称被转换成了同一个，请重命名其中之一或设置 intake.keepNames",
  "{} is at its series limit: {} has new series": "$1 的序列数已达上限：$2 有新序列",
  "{} is at its series limit: {} grew by its label {}, which has at least # values":
    "$1 的序列数已达上限：$2 因标签 $3 而增长，该标签至少有 $4 个取值",
  "# sample of a new series was rejected recently|# samples of new series were rejected recently":
    "最近有 $1 个新序列的样本被拒绝",
  "<>, and the host's largest metric is {}": "$1，该主机最大的指标是 $2",
  "see monctl usage {}, then drop the label or the metric at the sender, or raise limits.seriesPerHostMax or limits.seriesPerSourceMax":
    "请查看 monctl usage $1；请在发送端删除该标签或指标，或调高 limits.seriesPerHostMax 或 limits.seriesPerSourceMax",
  "HA pairs form more than # groups, send more than # series, or have labels that are too long":
    "高可用副本的分组超过 $1 个、序列超过 $2 条，或标签过长",
  "some series have the samples of both replicas": "部分序列同时含有两个副本的样本",
  "set ha.groupLabels to short external labels that identify a pair, or send fewer series to each broker":
    "请将 ha.groupLabels 设为能标识一对副本的较短外部标签，或减少发往每个 Broker 的序列",
  "an HA pair writes the same series with []": "一对高可用副本以 $1 写入相同的序列",
  "both replicas are stored, which doubles sums": "两个副本都被存储，求和结果会翻倍",
  "ha.groupLabels (now {}) to the external labels that identify a pair, or to {} if there is only one pair":
    "请将 ha.groupLabels（当前为 $1）设为能标识一对副本的外部标签，只有一对时设为 $2",
  "run monctl config set ha.replicaLabel={}, and set <>": "请运行 monctl config set ha.replicaLabel=$1；$2",
  "check that every broker has ha.replicaLabel, and set <>": "请确认每个 Broker 都设置了 ha.replicaLabel；$1",
  "rename the label at the senders to {}, which is ha.replicaLabel":
    "请在发送端将该标签改名为 $1，即 ha.replicaLabel 的值",

  // Hosts
  "see the agent's log": "请查看 agent 的日志",
  "this broker has reached neither other brokers nor hosts since {}":
    "自 $1 起，此 Broker 与其他 Broker 和主机均已失联",
  "it cannot tell whether hosts are down, and shows them as suspect":
    "它无法判断主机是否宕机，因此显示为疑似宕机",
  "check the network of this broker": "请检查此 Broker 的网络",
  "if the hosts are down, run `monctl hosts force`": "如果主机确已宕机，请运行 `monctl hosts force`",
  "# host suspect: []|# hosts suspect: []": "$1 台主机疑似宕机：$2",
  "# {} silent since {} UTC: []": "$1 台主机自 $3 UTC 起停止上报：$4",
  "# {} silent since {} UTC ({}): []": "$1 台主机自 $3 UTC 起停止上报（$4）：$5",
  "# other {} silent, the first since {} UTC: []": "另有 $1 台主机停止上报，最早自 $3 UTC 起：$4",
  "# {} of # {} silent or far behind: []": "$1 个发送方（涉及 $3 台主机）已停止发送或严重滞后：$5",
  "nothing current is known of []": "$1 的当前状态未知",
  "check that the sender runs, and that its queue to the brokers drains":
    "请检查发送方是否在运行，以及其发往 Broker 的队列是否在消化",
  "at least # {} not watched, because this broker has reached its limit of # hosts":
    "此 Broker 已达到 $3 台主机的上限，因此至少有 $1 台机器未被监控",
  "their samples are stored, but no alert fires when they stop":
    "它们的样本仍会存储，但停止上报时不会触发告警",
  "remove the machines that will not return with `monctl hosts remove`, or give the broker more memory":
    "请用 `monctl hosts remove` 移除不再恢复的机器；也可以为 Broker 增加内存",
  "a second agent with the host id {} is refused, because it would write the same series: give each machine its own --host-id":
    "主机 ID 同为 $1 的第二个 agent 被拒绝，因为它会写入相同的序列：请为每台机器设置各自的 --host-id",
  "agent {} is refused for # of its targets, because agent {} writes the same series: see monctl targets":
    "agent $1 有 $2 个目标被拒绝，因为 agent $3 在写入相同的序列：请查看 monctl targets",
  "agent {}: <>": "agent $1：$2",
  "its scrape configuration differs from that of {} in scrape group {}: give both the same files, and reload them":
    "其抓取配置与抓取组 $2 中的 $1 不同：请让两者使用相同的文件并重新加载",
  "its targets (#) differ from those of {} in scrape group {} (#): compare their files and service discovery":
    "其目标（$1 个）与抓取组 $3 中 $2 的目标（$4 个）不同：请比较两者的文件和服务发现",
  "it cannot reach # {} on [], which other agents of scrape group {} now scrape: check the firewall, routes and name resolution of its machine":
    "它无法访问 $3 上的 $1 个目标，现已由抓取组 $4 的其他 agent 抓取：请检查其机器的防火墙、路由和域名解析",
  "no agent of scrape group {} scrapes # {} on []: {}": "抓取组 $1 中没有 agent 抓取 $4 上的 $2 个目标：$5",
  "several machines report as the host {}": "多台机器以主机名 $1 上报",
  "their data is mixed, and no alert fires when one of them stops":
    "它们的数据混在一起，其中一台停止时不会触发告警",
  "give each its own name: the external label `host_name` in Prometheus, `host.name` in OpenTelemetry, or `mon-agent --host-id`":
    "请为每台机器设置各自的名称：Prometheus 的外部标签 `host_name`、OpenTelemetry 的 `host.name` 或 `mon-agent --host-id`",
  "no reports since {}": "自 $1 起没有收到上报",
  "all hosts are silent, or this broker is cut off from them":
    "所有主机都已停止上报，或此 Broker 与它们的连接已中断",

  // The cluster
  "this broker is not a member of the cluster": "此 Broker 不是集群成员",
  "it has left, and stores nothing": "它已退出集群，不再存储数据",
  "the other brokers refuse this one": "其他 Broker 拒绝了此 Broker",
  "this broker's process stalled, and no other broker has confirmed since that it is still a member":
    "此 Broker 的进程曾停顿，此后尚无其他 Broker 确认它仍是成员",
  "stop it": "请停止它",
  "broker [] is down|brokers [] are down": "Broker $1 已宕机",
  "other brokers take over its share|other brokers take over their share": "其他 Broker 将接管其份额",
  "other brokers have taken over {} share, but the cluster tolerates fewer failures":
    "其他 Broker 已接管其份额，但集群的容错能力已下降",
  "start it|start them": "请将其启动",
  "start broker []|start brokers []": "请启动 Broker $1",
  "if a disk was lost, run `monctl cluster replace`": "如果磁盘已丢失，请运行 `monctl cluster replace`",
  "if a broker will not come back, run `monctl cluster remove`":
    "如果 Broker 不会再恢复，请运行 `monctl cluster remove`",
  "both commands lose any data that has no copy on another broker":
    "这两条 monctl 命令都会丢失在其他 Broker 上没有副本的数据",
  "broker [] does not answer|brokers [] do not answer": "Broker $1 无响应",
  "that counts as down after <>": "$1后将视为宕机",
  "broker [] stores nothing for now|brokers [] store nothing for now": "Broker $1 暂时不存储数据",
  "other brokers store the reports meanwhile": "其间上报由其他 Broker 存储",
  "the cluster's log cannot be used": "集群的日志不可用",
  "trying again": "正在重试",
  "look for a full or broken disk: this broker's log says what is wrong":
    "请检查磁盘是否已满或损坏：原因见此 Broker 的日志",
  "no leader of the cluster is known": "集群没有已知的 Leader",
  "changes of the cluster wait for a majority": "集群的变更需等待多数节点恢复",
  "start the brokers that are down": "请启动宕机的 Broker",
  "if a majority is lost, continue without them by running `mon-broker --recover-cluster`":
    "如果多数节点已丢失，可运行 `mon-broker --recover-cluster` 在没有它们的情况下继续",
  "no broker is known to be down: if this lasts, see the brokers' logs":
    "未发现宕机的 Broker：如果持续如此，请查看各 Broker 的日志",
  "the loss of zone {} would end the majority: it has # of # voters":
    "失去可用区 $1 将丧失多数派：$3 个投票成员中有 $2 个在该区",
  "without a majority, the cluster cannot change its members, rules or tokens":
    "没有多数派时，集群无法变更成员、规则或令牌",
  "run brokers in at least three zones, with fewer than half of the voters in each":
    "请在至少三个可用区运行 Broker，且每个区的投票成员少于一半",
  "query results are incomplete": "查询结果不完整",
  "it is lost if another disk fails": "再有一块磁盘故障，这些数据就会丢失",
  "the cluster tolerates fewer failures": "集群的容错能力已下降",
  "some data may have no reachable copy": "部分数据可能没有可访问的副本",
  "query results are partial, because it may be only on broker []|query results are partial, because it may be only on brokers []":
    "查询结果不完整，因为这些数据可能只在 Broker $1 上",
  "a removal may lose data": "移除可能导致数据丢失",
  "all data has # of # copies": "全部数据只有 $1 个副本（应有 $2 个）",
  "some data has # of # copies": "部分数据只有 $1 个副本（应有 $2 个）",
  "# % of the data has # of # copies": "$1% 的数据只有 $2 个副本（应有 $3 个）",
  "# % of the reports are refused": "$1% 的上报被拒绝",
  "too few brokers answer to store them": "有响应的 Broker 太少，无法存储",
  "too few brokers can store them": "能够存储的 Broker 太少",
  "start the brokers that are down, and check the disks of the others with monctl status":
    "请启动宕机的 Broker；请用 monctl status 检查其他 Broker 的磁盘",
  "run monctl status on each broker, which says why": "请在每个 Broker 上运行 monctl status 查看原因",
  "a change of the ring ({}) began <> ago, and now waits for {} []":
    "哈希环变更（$1）于 $2前开始，正在等待 Broker $4",
  "the change cannot finish, and other changes wait": "该变更无法完成，其他变更也在等待",
  "start [], or cancel the change with `monctl ring abort`":
    "请启动 $1；也可以用 `monctl ring abort` 取消变更",
  "restart [], or cancel the change with `monctl ring abort`":
    "请重启 $1；也可以用 `monctl ring abort` 取消变更",
  "broker [] is older than version {}|brokers [] are older than version {}": "Broker $1 的版本低于 $2",
  "brokers work together only if they are at most one minor version apart":
    "Broker 之间最多相差一个次版本才能协同工作",
  "upgrade it|upgrade them": "请将其升级",
  "broker {} is impaired, because <>": "Broker $1 无法正常工作，因为$2",
  "other brokers do its work where they can": "其他 Broker 会尽量代替它工作",
  "it returns by itself": "之后它会自动恢复",
  "its disk does not complete writes": "其磁盘无法完成写入",
  "writes to its disk fail": "其磁盘写入失败",
  "its disk is much slower than those of the others": "其磁盘比其他 Broker 的慢得多",
  "its certificate has expired": "其证书已过期",
  "its process gets too little CPU time": "其进程获得的 CPU 时间太少",
  "connections to other brokers work in only one direction": "它与其他 Broker 之间只能单向连接",
  "its responses are late or missing": "其响应延迟或丢失",
  "check its disk and the kernel's log": "请检查其磁盘和内核日志",
  "replace its cluster.tls.certFile": "请替换其 cluster.tls.certFile",
  "check its CPU limit, and its machine for load and swapping": "请检查其 CPU 限额，以及机器的负载和内存交换",
  "check the firewalls for the peer port": "请检查对等端口的防火墙",
  "check its network for packet loss, and its disk": "请检查其网络是否丢包，并检查其磁盘",
  "see its log": "请查看其日志",
};
