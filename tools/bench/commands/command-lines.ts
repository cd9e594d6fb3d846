/** The command lines that are timed, in order. `$metric` and the like stand for the members of the subject. */

export interface CommandLine {
  readonly line: string;
  readonly needsCluster?: true;
  readonly isBulk?: true;
  /** Its exit code reports the health of the broker. */
  readonly mayWarn?: true;
  /** The first group of this expression in its output becomes `$id`. */
  readonly id?: RegExp;
}

const each = (lines: readonly string[], traits: Omit<CommandLine, "line"> = {}): CommandLine[] =>
  lines.map((line) => ({ line, ...traits }));

const jsonId = /"id": ?"([^"]+)"/;

export const readingLines: readonly CommandLine[] = [
  ...each(["status", "status --check"], { mayWarn: true }),
  ...each([
    "hosts list",
    "hosts list --sort cpu",
    "hosts list --all",
    "hosts show $host",
    "hosts scans",
    "targets",
    "metrics",
    "metrics --host $host",
    "usage",
    "usage --by label",
    "usage --by host",
    "usage --by job",
    "query $metric --host $host",
    "query $metric --latest",
    "query sum($metric)",
    "queries",
    "rejections",
    "timeline",
    "changes $metric",
    "changes",
    "export $metric",
    "delete $spareMetric --dry-run",
    "hosts remove $host --with-data --dry-run",
    "alert ls",
    "alert show MonWatchdog",
    "alert silences",
    "alert route alertname=HostDown",
    "alert rules",
    "alert deliveries",
    "board list",
    "config get",
    "config history",
    "config status",
    "store losses",
    "token list",
  ]),
  ...each(
    [
      "cluster load",
      "cluster members",
      "cluster restart-needed",
      "config diff --nodes",
      "scale status",
      "scale history",
      "ring show",
      "ring plan --add broker-9",
      "ring set --copies 2 --dry-run",
      "raft status",
      "raft verify",
    ],
    { needsCluster: true },
  ),
];

export const changingLines: readonly CommandLine[] = [
  ...each([
    "push --host pushed queue_length=3",
    "import samples.txt --format prometheus",
    "hosts add added",
    "hosts maintain $host --for 1h",
    "hosts remove added --yes",
    "alert apply team rules.yml",
    "alert test rules.yml --since 30m",
    "alert remove team",
  ]),
  { line: "alert silence alertname=HostDown --for 1h --comment planned --json", id: jsonId },
  ...each([
    "alert unsilence $id",
    "alert ack alertname=Posted",
    "alert unack alertname=Posted",
    "board import board.json --name load",
    "board import edited.json --name load --replace",
    "board export load",
    "board history load",
    "board undo load",
    "board delete load",
    "config set query.timeoutMs=3m --confirm-within 10m",
    "config confirm",
    "config show 1",
    "config apply settings.yml",
    "config diff",
    "config rollback 1",
    "config unset query.timeoutMs",
  ]),
  ...each(["cluster backup state.backup", "raft transfer broker-1"], { needsCluster: true }),
  ...each(
    [
      "store verify",
      "backup create store.backup",
      "backup verify store.backup",
      "backup restore store.backup --dry-run",
    ],
    { isBulk: true },
  ),
  ...each(["hosts remove $host --with-data --yes", "delete $spareMetric --yes"], { isBulk: true }),
];

/** The commands that are not timed, by the reason. */
export const commandsLeftOut: Readonly<Record<string, readonly string[]>> = {
  "They need no broker": [
    "check",
    "completion",
    "config example",
    "scale simulate",
    "tls init",
    "tls issue",
    "tls restore",
  ],
  "They run until they are stopped": ["watch", "hosts watch"],
  "Their time depends on other machines": ["hosts scan", "alert send-test"],
  "They would turn on access control, or need it": ["token create", "token revoke", "token join", "tls join"],
  "They move all data, or change the members, which other benchmarks measure": [
    "cluster leave",
    "cluster remove",
    "cluster replace",
    "cluster readmit",
    "cluster restore",
    "ring abort",
    "migrate start",
    "migrate status",
    "migrate cancel",
  ],
  "They need Redis, or a provider of brokers": ["store clean", "scale set", "scale pause", "scale resume"],
  "They need a state that a healthy broker does not have": [
    "adopt",
    "hosts force",
    "queries cancel",
    "store accept-loss",
    "store apply-retention",
    "targets forget",
  ],
};
