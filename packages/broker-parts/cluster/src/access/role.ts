/** The role of a caller. Each operation lists the roles that may call it; no role includes another. */
export type Role =
  /** Reports for hosts that its token names. */
  | "agent"
  /** Queries. */
  | "reader"
  /** Administers the cluster. */
  | "admin"
  /** Reads `/metrics`. */
  | "metrics"
  /** Another broker. It authenticates with a certificate, never with a token. */
  | "peer";

/** The roles that may call an operation. */
export type Audience = readonly Role[] | "anyone";

/** A role as users name it. */
export type RoleName = Role | "operator";

/**
 * The role of a token, a certificate or a caller. An operator is represented as a reader with a flag, so that an older broker that
 * opens the same tokens grants less access instead of failing.
 */
export interface GrantedRole<Base = Role> {
  readonly role: Base;
  /** Whether a reader may also post, silence and acknowledge alerts, set maintenance, and edit boards and rules. */
  readonly isOperator?: true | undefined;
}

/** Returns the name of a granted role. */
export function roleNameOf<Base>({ role, isOperator }: GrantedRole<Base>): Base | "operator" {
  return isOperator && role === "reader" ? "operator" : role;
}

type Allowed = readonly RoleName[] | "anyone";

const agents: Allowed = ["agent", "admin"];
const readers: Allowed = ["reader", "operator", "admin"];
const operators: Allowed = ["operator", "admin"];
const admins: Allowed = ["admin"];
const peers: Allowed = ["peer"];

/** Plain requests on the HTTP port, by method and path. The page itself has no secrets, and is not listed. */
const routes: readonly (readonly [operation: string, Allowed])[] = [
  ["GET /health", "anyone"],
  ["GET /healthz", "anyone"],
  ["GET /readyz", "anyone"],
  ["GET /readyz/read", "anyone"],
  ["GET /-/healthy", "anyone"],
  ["GET /-/ready", "anyone"],
  ["POST /-/reload", admins],
  ["PUT /-/reload", admins],
  ["POST /session", readers],
  ["DELETE /session", "anyone"],
  ["GET /metrics", ["metrics", "admin"]],
  ["GET /api/v1/openapi.json", "anyone"],
  ["GET /api/v1/hosts", readers],
  ["GET /api/v1/hosts/{key}", readers],
  // An agent may only register the hosts that its token names.
  ["POST /api/v1/hosts", agents],
  ["DELETE /api/v1/hosts/{key}", agents],
  // An operator may change a host's maintenance, but not its labels.
  ["PATCH /api/v1/hosts/{key}", operators],
  ["POST /api/v1/write", agents],
  ["POST /v1/metrics", agents],
  ["POST /api/v1/otlp/v1/metrics", agents],
  ["POST /api/v1/import", agents],
  ["POST /api/v1/import/native", agents],
  ["POST /api/v1/import/prometheus", agents],
  ["POST /api/v1/read", readers],
  ...[
    "query",
    "query_range",
    "query_exemplars",
    "series",
    "labels",
    "format_query",
    "parse_query",
    "explain",
  ].flatMap((path) => [
    [`GET /api/v1/${path}`, readers] as const,
    [`POST /api/v1/${path}`, readers] as const,
  ]),
  ...["/api/v1/export", "/api/v1/status/tsdb", "/federate"].flatMap((path) => [
    [`GET ${path}`, readers] as const,
    [`POST ${path}`, readers] as const,
  ]),
  ["GET /api/v1/label/{key}/values", readers],
  ["POST /api/v1/label/{key}/values", readers],
  ["GET /api/v1/metadata", readers],
  ["GET /api/v1/status/buildinfo", readers],
  ["GET /api/v1/status/ha", readers],
  ...["delete_series", "clean_tombstones"].flatMap((path) =>
    ["POST", "PUT"].map((method) => [`${method} /api/v1/admin/tsdb/${path}`, admins] as const),
  ),
  ["GET /api/v1/rules", readers],
  ["GET /api/v1/alerts", readers],
  ["GET /api/v1/targets", readers],
  ["GET /api/v1/scrape_pools", readers],
  ...["status", "receivers", "alerts", "alerts/groups", "silences", "silence/{key}"].map(
    (path) => [`GET /api/v2/${path}`, readers] as const,
  ),
  ["POST /api/v2/alerts", operators],
  ["POST /api/v2/silences", operators],
  ["DELETE /api/v2/silence/{key}", operators],
];

/** The roles that may call each operation (`package.Service/Method` or `GET /path`). Unlisted operations are refused. */
const allowedRoles = new Map<string, Allowed>([
  ...routes,
  ["mon.v1.MonitorService/Report", agents],
  ["mon.v1.MonitorService/Push", agents],
  ["mon.v1.MonitorService/Register", agents],
  ["mon.v1.MonitorService/Heartbeat", agents],
  ["mon.v1.MetadataService/DescribeMetrics", agents],
  ["mon.v1.ImportService/GetImportRange", agents],
  ["mon.v1.ImportService/ImportSeries", agents],
  ["mon.v1.ImportService/CountSamples", readers],
  ["opentelemetry.proto.collector.metrics.v1.MetricsService/Export", agents],
  ["mon.v1.QueryService/QueryRange", readers],
  ["mon.v1.QueryService/QueryLatest", readers],
  ["mon.v1.QueryService/ListHosts", readers],
  ["mon.v1.QueryService/ListMetrics", readers],
  ["mon.v1.QueryService/QueryHostResources", readers],
  ["mon.v1.QueryService/Watch", readers],
  ["mon.v1.PromqlService/Evaluate", readers],
  ["mon.v1.ExportService/Export", readers],
  ["mon.v1.UsageService/GetUsage", readers],
  ["mon.v1.ChangeService/FindChanges", readers],
  ["mon.v1.QueryActivityService/ListQueries", readers],
  ["mon.v1.QueryActivityService/CancelQuery", admins],
  ["mon.v1.TargetService/ReportTargets", agents],
  ["mon.v1.TargetService/ListTargets", readers],
  ["mon.v1.ClaimService/ClaimSeries", agents],
  ["mon.v1.ClaimService/FindFormerSeries", agents],
  ["mon.v1.ScrapeGroupService/ShareTargets", agents],
  ["mon.v1.ScrapeGroupService/ForgetTargets", admins],
  ["mon.v1.AccessService/GetCaller", "anyone"],
  ["mon.v1.AccessService/GetEndpoints", readers],
  ["mon.v1.AdminService/Status", readers],
  ["mon.v1.AdminService/GetDiskSpace", readers],
  ["mon.v1.AdminService/ListStoreSizes", readers],
  ["mon.v1.AdminService/EstimateCopySize", readers],
  ["mon.v1.AdminService/Backup", admins],
  ["mon.v1.AdminService/Restore", admins],
  ["mon.v1.AdminService/RestoreState", admins],
  ["mon.v1.AdminService/AdoptState", admins],
  ["mon.v1.AdminService/CleanStore", admins],
  ["mon.v1.AdminService/VerifyStore", admins],
  ["mon.v1.AdminService/GetLosses", readers],
  ["mon.v1.AdminService/AcceptLoss", admins],
  ["mon.v1.AdminService/ApplyRetention", admins],
  ["mon.v1.AdminService/DeleteSeries", admins],
  ["mon.v1.AdminService/ListMembers", readers],
  ["mon.v1.AdminService/GetRing", readers],
  ["mon.v1.AdminService/GetRaftStatus", readers],
  ["mon.v1.AdminService/Leave", admins],
  ["mon.v1.AdminService/Remove", admins],
  ["mon.v1.AdminService/Readmit", admins],
  ["mon.v1.AdminService/AbortHandOver", admins],
  ["mon.v1.AdminService/SetRing", admins],
  ["mon.v1.AdminService/TransferLeadership", admins],
  ["mon.v1.AdminService/BackupCluster", admins],
  ["mon.v1.AdminService/StartMigration", admins],
  ["mon.v1.AdminService/GetMigration", readers],
  ["mon.v1.AdminService/CancelMigration", admins],
  ["mon.v1.AdminService/CreateToken", admins],
  ["mon.v1.AdminService/ListTokens", admins],
  ["mon.v1.AdminService/RevokeToken", admins],
  ["mon.v1.AdminService/CreateJoinToken", admins],
  ["mon.v1.AdminService/ListSigners", admins],
  ...[
    "GetConfig",
    "ChangeConfig",
    "RollBackConfig",
    "ConfirmConfig",
    "ListConfigVersions",
    "GetConfigStatus",
  ].map((method) => [`mon.v1.AdminService/${method}`, admins] as const),
  ["mon.v1.HostService/FindHosts", readers],
  ["mon.v1.HostService/GetHost", readers],
  ["mon.v1.HostService/WatchHosts", readers],
  ["mon.v1.HostService/RegisterHost", agents],
  ["mon.v1.HostService/UnregisterHost", agents],
  ["mon.v1.HostService/UpdateHost", operators],
  ["mon.v1.HostService/ForceDown", admins],
  ["mon.v1.HostService/StartScan", admins],
  ["mon.v1.HostService/ListScans", readers],
  ["mon.v1.HostService/CancelScan", admins],
  ["mon.v1.FleetService/GetFleet", readers],
  ["mon.v1.FleetService/GetFleetResources", readers],
  ["mon.v1.FleetService/GetTimeline", readers],
  ["mon.v1.FleetService/ListRejections", readers],
  ["mon.v1.AlertService/ListRuleGroups", readers],
  ["mon.v1.AlertService/ListAlertHistory", readers],
  ["mon.v1.AlertService/GetAlert", readers],
  ["mon.v1.AlertService/ReplayRule", readers],
  ["mon.v1.AlertService/PreviewSilence", readers],
  ["mon.v1.AlertService/ListSilences", readers],
  ["mon.v1.AlertService/CreateSilence", operators],
  ["mon.v1.AlertService/EndSilence", operators],
  ["mon.v1.AlertService/ExplainRoute", readers],
  ["mon.v1.AlertService/AcknowledgeAlerts", operators],
  ["mon.v1.AlertService/UnacknowledgeAlerts", operators],
  ["mon.v1.AlertService/ApplyRules", operators],
  ["mon.v1.AlertService/EditRule", operators],
  ["mon.v1.AlertService/RemoveRules", operators],
  ["mon.v1.AlertService/ListDeliveries", readers],
  ["mon.v1.AlertService/SendTestNotification", admins],
  ["mon.v1.BoardService/ListBoards", readers],
  ["mon.v1.BoardService/GetBoard", readers],
  ["mon.v1.BoardService/ConvertGrafanaDashboard", operators],
  ["mon.v1.BoardService/CreateBoard", operators],
  ["mon.v1.BoardService/UpdateBoard", operators],
  ["mon.v1.BoardService/DeleteBoard", operators],
  ["mon.v1.ScalingService/GetScaling", readers],
  ["mon.v1.ScalingService/ListScalingDecisions", readers],
  ["mon.v1.ScalingService/SetBrokers", admins],
  ["mon.v1.ScalingService/PauseScaling", admins],
  // The handler authenticates the caller by its join token.
  ["mon.v1.EnrollService/Enroll", "anyone"],
  // A joining broker is not a member yet. It presents its certificate, unless the port is on loopback.
  ["mon.v1.PeerService/Join", "anyone"],
  ["mon.v1.PeerService/Identify", "anyone"],
  ["mon.v1.PeerService/Ping", peers],
  ["mon.v1.EnrollPeerService/GetAuthority", peers],
  ["mon.v1.EnrollPeerService/EnrollFor", peers],
  ["mon.v1.FlushService/Carry", peers],
  ...[
    "ReadReplicas",
    "ScanReplicas",
    "SurveyReplicas",
    "ListHourChecksums",
    "ListPartitionChecksums",
    "GetStoreSize",
    "ListLosses",
    "ListPartitions",
    "PullParts",
    "GetReceipts",
    "GivePieces",
    "ListSeries",
    "ListReplicaMetrics",
    "GetLatest",
    "GetChanges",
    "ListReplicaHosts",
    "SetHostMetadata",
    "WatchReplicas",
  ].map((method) => [`mon.v1.ReplicaService/${method}`, peers] as const),
  ["mon.v1.AlertPeerService/GetOwnAlerts", peers],
  ["mon.v1.AlertPeerService/SyncAlerts", peers],
  ["mon.v1.AlertPeerService/SharePostedAlerts", peers],
  ["mon.v1.BackupPeerService/GetBackupSchedule", peers],
  ["mon.v1.LossPeerService/ExchangeLosses", peers],
  ["mon.v1.LossPeerService/ExchangeStamps", peers],
  ["mon.v1.RetentionPeerService/ExchangeRetention", peers],
  ["mon.v1.AvailabilityPeerService/GetAvailability", peers],
  ["mon.v1.MetadataPeerService/PullMetadata", peers],
  ["mon.v1.UsagePeerService/ListUsage", peers],
  ["mon.v1.UsagePeerService/ListLimitedHosts", peers],
  ["mon.v1.QueryPartPeerService/EvaluatePart", peers],
  ["mon.v1.QueryActivityPeerService/ListOwnQueries", peers],
  ["mon.v1.QueryActivityPeerService/CancelOwnQuery", peers],
  ["mon.v1.TargetPeerService/ListOwnTargets", peers],
  ["mon.v1.ClaimPeerService/PullClaims", peers],
  ["mon.v1.ScrapeGroupPeerService/PullHeartbeats", peers],
  ["mon.v1.HaPeerService/ListSightings", peers],
  ["mon.v1.HaPeerService/FindSeriesWriters", peers],
  ["mon.v1.OtlpPeerService/AnnounceWriters", peers],
  ["mon.v1.ConfigPeerService/ValidateConfig", peers],
  ["mon.v1.ConfigPeerService/GetOwnConfig", peers],
  ["mon.v1.HostPeerService/TellOfHosts", peers],
  ["mon.v1.HostPeerService/AskForHost", peers],
  ["mon.v1.HostPeerService/AskForSigns", peers],
  ["mon.v1.HostPeerService/LookAtHost", peers],
  ["mon.v1.HostPeerService/AskForAlarm", peers],
  ["mon.v1.HostPeerService/CallDown", peers],
  ["mon.v1.HostPeerService/ListOwnRejections", peers],
  ["mon.v1.HostPeerService/GetSenderViews", peers],
  ["mon.v1.ScanPeerService/BeginScan", peers],
  ["mon.v1.ScanPeerService/TellScans", peers],
  ["mon.v1.ScanPeerService/EndScan", peers],
  ["mon.v1.RaftService/Exchange", peers],
  ["mon.v1.RaftService/InstallSnapshot", peers],
  ["grpc.health.v1.Health/Check", "anyone"],
  ["grpc.health.v1.Health/Watch", "anyone"],
  ["grpc.reflection.v1.ServerReflection/ServerReflectionInfo", "anyone"],
  ["grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo", "anyone"],
]);

/** The audience of each operation. It does not list operators: use {@link mayCall} to decide on a call. */
export const audiences: ReadonlyMap<string, Audience> = new Map(
  Array.from(allowedRoles, ([operation, allowed]) => [
    operation,
    allowed === "anyone" ? allowed : allowed.filter((role) => role !== "operator"),
  ]),
);

/** Whether a role may call an operation; without a role, whether anyone may. */
export function mayCall(operation: string, role: RoleName | undefined): boolean {
  const audience = allowedRoles.get(operation);
  if (audience === undefined) return false;
  return audience === "anyone" || (role !== undefined && audience.includes(role));
}
