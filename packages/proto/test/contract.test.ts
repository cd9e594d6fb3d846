import { readdirSync, readFileSync } from "node:fs";
import type { DescEnum, DescFile, DescMessage, DescService } from "@bufbuild/protobuf";
import { describe, expect, it } from "vitest";
import * as grpc from "../src/grpc.ts";
import * as mon from "../src/index.ts";
import * as internal from "../src/internal.ts";
import * as wire from "../src/wire.ts";

const protos = new URL("../../../proto/", import.meta.url);

/** A declaration of a .proto file, and the comment right above it. */
interface Declaration {
  readonly path: string;
  readonly comment: string;
}

/** Messages, fields, enums, values, services and methods of a file, in order; for the plain style of these files. */
function declarationsOf(source: string): Declaration[] {
  const declarations: Declaration[] = [];
  const scopes: string[] = [];
  let comment = "";
  for (const line of source.split("\n").map((text) => text.trim())) {
    if (line.startsWith("//")) {
      comment = `${comment} ${line.slice(2).trim()}`.trim();
      continue;
    }
    const scope = /^(?:message|enum|service) (\w+) \{(\})?$/.exec(line);
    const member =
      /^(?:rpc (\w+)\(|(?:optional |repeated )?(?:[\w.]+|map<[\w, .]+>) (\w+) = \d+;|([A-Z]\w*) = \d+;)/.exec(
        line,
      );
    const name = scope?.[1] ?? member?.[1] ?? member?.[2] ?? member?.[3];
    if (name !== undefined) declarations.push({ path: [...scopes, name].join("."), comment });
    if (scope !== null && scope[2] === undefined) scopes.push(scope[1]!);
    if (line === "}") scopes.pop();
    comment = "";
  }
  return declarations;
}

const files = readdirSync(new URL("mon/v1/", protos))
  .filter((name) => name.endsWith(".proto"))
  .map((name) => [name, readFileSync(new URL(`mon/v1/${name}`, protos), "utf8")] as const);

type Described = DescFile | DescMessage | DescEnum | DescService;

const exported: readonly unknown[] = [mon, internal, wire, grpc].flatMap((module) => Object.values(module));
const described = exported.filter(
  (value): value is Described => typeof value === "object" && value !== null && "kind" in value,
);
function ofKind<K extends Described["kind"]>(kind: K): Extract<Described, { kind: K }>[] {
  return described.filter((value): value is Extract<Described, { kind: K }> => value.kind === kind);
}

describe("the .proto files", () => {
  it("are all generated", () => {
    const generated = ofKind("file")
      .map(({ name }) => name)
      .filter((name) => name.startsWith("mon/v1/"));
    expect(generated.sort()).toEqual(files.map(([name]) => `mon/v1/${name.replace(".proto", "")}`).sort());
  });

  it.each(files)("say of everything in %s what it is", (name, source) => {
    const declarations = declarationsOf(source);
    const file = ofKind("file").find((one) => one.name === `mon/v1/${name.replace(".proto", "")}`)!;
    const expected = [
      ...file.messages.flatMap((message) => [
        message.name,
        ...message.fields.map((field) => `${message.name}.${field.name}`),
      ]),
      ...file.enums.flatMap((one) => [one.name, ...one.values.map((value) => `${one.name}.${value.name}`)]),
      ...file.services.flatMap((service) => [
        service.name,
        ...service.methods.map((method) => `${service.name}.${method.name}`),
      ]),
    ];
    // The simple parser above must find every declaration that the compiler finds.
    expect(declarations.map(({ path }) => path).sort()).toEqual(expected.sort());
    expect(declarations.filter(({ comment }) => comment === "").map(({ path }) => path)).toEqual([]);
  });
});

describe("enums", () => {
  const enums = ofKind("enum").filter(({ file }) => file.name.startsWith("mon/"));

  it.each(enums.map((one) => [one.name, one] as const))(
    "%s begins with an unspecified 0 and numbers on without a gap",
    (_name, { values, name }) => {
      const prefix = name.replaceAll(/(?<=[a-z])(?=[A-Z])/g, "_").toUpperCase();
      expect(values[0]).toMatchObject({ number: 0, name: `${prefix}_UNSPECIFIED` });
      expect(values.map(({ number }) => number)).toEqual(values.map((_, i) => i));
      for (const value of values) expect(value.name.startsWith(`${prefix}_`)).toBe(true);
    },
  );

  it("are there", () => {
    expect(enums.map(({ name }) => name).sort()).toEqual([
      "AccessRole",
      "Aggregation",
      "AlertState",
      "BrokerState",
      "ChangeKind",
      "CheckStatus",
      "ClusterEventKind",
      "ConflictCheck",
      "Durability",
      "EvaluatorState",
      "ExportFormat",
      "FindingSeverity",
      "HostKind",
      "HostOrder",
      "HostOrigin",
      "HostSource",
      "HostState",
      "HostWordFate",
      "Kind",
      "MatchType",
      "MemberState",
      "MigrationPhase",
      "PeerHealth",
      "QueryState",
      "Reason",
      "RuleKind",
      "ScalingPause",
      "ScanState",
      "ShareDecision",
      "TargetReach",
      "TargetState",
      "TargetTrial",
      "UsageOrder",
    ]);
  });
});

describe("services", () => {
  it("have these methods", () => {
    const methods = ofKind("service").flatMap((service) =>
      service.methods.map(({ name, methodKind }) => `${service.typeName}/${name} ${methodKind}`),
    );
    expect(methods.sort()).toEqual([
      "grpc.health.v1.Health/Check unary",
      "grpc.health.v1.Health/Watch server_streaming",
      "grpc.reflection.v1.ServerReflection/ServerReflectionInfo bidi_streaming",
      "grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo bidi_streaming",
      "mon.v1.AccessService/GetCaller unary",
      "mon.v1.AccessService/GetEndpoints unary",
      "mon.v1.AdminService/AbortHandOver unary",
      "mon.v1.AdminService/AcceptLoss unary",
      "mon.v1.AdminService/AdoptState unary",
      "mon.v1.AdminService/ApplyRetention unary",
      "mon.v1.AdminService/Backup server_streaming",
      "mon.v1.AdminService/BackupCluster unary",
      "mon.v1.AdminService/CancelMigration unary",
      "mon.v1.AdminService/ChangeConfig unary",
      "mon.v1.AdminService/CleanStore server_streaming",
      "mon.v1.AdminService/ConfirmConfig unary",
      "mon.v1.AdminService/CreateJoinToken unary",
      "mon.v1.AdminService/CreateToken unary",
      "mon.v1.AdminService/DeleteSeries server_streaming",
      "mon.v1.AdminService/EstimateCopySize unary",
      "mon.v1.AdminService/GetConfig unary",
      "mon.v1.AdminService/GetConfigStatus unary",
      "mon.v1.AdminService/GetDiskSpace unary",
      "mon.v1.AdminService/GetLosses unary",
      "mon.v1.AdminService/GetMigration unary",
      "mon.v1.AdminService/GetRaftStatus unary",
      "mon.v1.AdminService/GetRing unary",
      "mon.v1.AdminService/Leave unary",
      "mon.v1.AdminService/ListConfigVersions unary",
      "mon.v1.AdminService/ListMembers unary",
      "mon.v1.AdminService/ListSigners unary",
      "mon.v1.AdminService/ListStoreSizes unary",
      "mon.v1.AdminService/ListTokens unary",
      "mon.v1.AdminService/Readmit unary",
      "mon.v1.AdminService/Remove unary",
      "mon.v1.AdminService/Restore client_streaming",
      "mon.v1.AdminService/RestoreState client_streaming",
      "mon.v1.AdminService/RevokeToken unary",
      "mon.v1.AdminService/RollBackConfig unary",
      "mon.v1.AdminService/SetRing unary",
      "mon.v1.AdminService/StartMigration unary",
      "mon.v1.AdminService/Status unary",
      "mon.v1.AdminService/TransferLeadership unary",
      "mon.v1.AdminService/VerifyStore server_streaming",
      "mon.v1.AlertPeerService/GetOwnAlerts unary",
      "mon.v1.AlertPeerService/SharePostedAlerts unary",
      "mon.v1.AlertPeerService/SyncAlerts server_streaming",
      "mon.v1.AlertService/AcknowledgeAlerts unary",
      "mon.v1.AlertService/ApplyRules unary",
      "mon.v1.AlertService/CreateSilence unary",
      "mon.v1.AlertService/EditRule unary",
      "mon.v1.AlertService/EndSilence unary",
      "mon.v1.AlertService/ExplainRoute unary",
      "mon.v1.AlertService/GetAlert unary",
      "mon.v1.AlertService/ListAlertHistory unary",
      "mon.v1.AlertService/ListDeliveries unary",
      "mon.v1.AlertService/ListRuleGroups unary",
      "mon.v1.AlertService/ListSilences unary",
      "mon.v1.AlertService/PreviewSilence unary",
      "mon.v1.AlertService/RemoveRules unary",
      "mon.v1.AlertService/ReplayRule server_streaming",
      "mon.v1.AlertService/SendTestNotification unary",
      "mon.v1.AlertService/UnacknowledgeAlerts unary",
      "mon.v1.AvailabilityPeerService/GetAvailability unary",
      "mon.v1.BackupPeerService/GetBackupSchedule unary",
      "mon.v1.BoardService/ConvertGrafanaDashboard unary",
      "mon.v1.BoardService/CreateBoard unary",
      "mon.v1.BoardService/DeleteBoard unary",
      "mon.v1.BoardService/GetBoard unary",
      "mon.v1.BoardService/ListBoards unary",
      "mon.v1.BoardService/UpdateBoard unary",
      "mon.v1.ChangeService/FindChanges unary",
      "mon.v1.ClaimPeerService/PullClaims unary",
      "mon.v1.ClaimService/ClaimSeries unary",
      "mon.v1.ClaimService/FindFormerSeries unary",
      "mon.v1.ConfigPeerService/GetOwnConfig unary",
      "mon.v1.ConfigPeerService/ValidateConfig unary",
      "mon.v1.EnrollPeerService/EnrollFor unary",
      "mon.v1.EnrollPeerService/GetAuthority unary",
      "mon.v1.EnrollService/Enroll unary",
      "mon.v1.ExportService/Export server_streaming",
      "mon.v1.FleetService/GetFleet unary",
      "mon.v1.FleetService/GetFleetResources unary",
      "mon.v1.FleetService/GetTimeline unary",
      "mon.v1.FleetService/ListRejections unary",
      "mon.v1.FlushService/Carry bidi_streaming",
      "mon.v1.HaPeerService/FindSeriesWriters unary",
      "mon.v1.HaPeerService/ListSightings unary",
      "mon.v1.HostPeerService/AskForAlarm unary",
      "mon.v1.HostPeerService/AskForHost unary",
      "mon.v1.HostPeerService/AskForSigns unary",
      "mon.v1.HostPeerService/CallDown unary",
      "mon.v1.HostPeerService/GetSenderViews unary",
      "mon.v1.HostPeerService/ListOwnRejections unary",
      "mon.v1.HostPeerService/LookAtHost unary",
      "mon.v1.HostPeerService/TellOfHosts unary",
      "mon.v1.HostService/CancelScan unary",
      "mon.v1.HostService/FindHosts unary",
      "mon.v1.HostService/ForceDown unary",
      "mon.v1.HostService/GetHost unary",
      "mon.v1.HostService/ListScans unary",
      "mon.v1.HostService/RegisterHost unary",
      "mon.v1.HostService/StartScan unary",
      "mon.v1.HostService/UnregisterHost unary",
      "mon.v1.HostService/UpdateHost unary",
      "mon.v1.HostService/WatchHosts server_streaming",
      "mon.v1.ImportService/CountSamples unary",
      "mon.v1.ImportService/GetImportRange unary",
      "mon.v1.ImportService/ImportSeries unary",
      "mon.v1.LossPeerService/ExchangeLosses unary",
      "mon.v1.LossPeerService/ExchangeStamps unary",
      "mon.v1.MetadataPeerService/PullMetadata unary",
      "mon.v1.MetadataService/DescribeMetrics unary",
      "mon.v1.MonitorService/Heartbeat unary",
      "mon.v1.MonitorService/Push unary",
      "mon.v1.MonitorService/Register unary",
      "mon.v1.MonitorService/Report bidi_streaming",
      "mon.v1.OtlpPeerService/AnnounceWriters unary",
      "mon.v1.PeerService/Identify unary",
      "mon.v1.PeerService/Join unary",
      "mon.v1.PeerService/Ping unary",
      "mon.v1.PromqlService/Evaluate server_streaming",
      "mon.v1.QueryActivityPeerService/CancelOwnQuery unary",
      "mon.v1.QueryActivityPeerService/ListOwnQueries unary",
      "mon.v1.QueryActivityService/CancelQuery unary",
      "mon.v1.QueryActivityService/ListQueries unary",
      "mon.v1.QueryPartPeerService/EvaluatePart server_streaming",
      "mon.v1.QueryService/ListHosts unary",
      "mon.v1.QueryService/ListMetrics unary",
      "mon.v1.QueryService/QueryHostResources unary",
      "mon.v1.QueryService/QueryLatest unary",
      "mon.v1.QueryService/QueryRange server_streaming",
      "mon.v1.QueryService/Watch server_streaming",
      "mon.v1.RaftService/Exchange bidi_streaming",
      "mon.v1.RaftService/InstallSnapshot client_streaming",
      "mon.v1.ReplicaService/GetChanges unary",
      "mon.v1.ReplicaService/GetLatest server_streaming",
      "mon.v1.ReplicaService/GetReceipts unary",
      "mon.v1.ReplicaService/GetStoreSize unary",
      "mon.v1.ReplicaService/GivePieces unary",
      "mon.v1.ReplicaService/ListHourChecksums unary",
      "mon.v1.ReplicaService/ListLosses unary",
      "mon.v1.ReplicaService/ListPartitionChecksums unary",
      "mon.v1.ReplicaService/ListPartitions unary",
      "mon.v1.ReplicaService/ListReplicaHosts unary",
      "mon.v1.ReplicaService/ListReplicaMetrics unary",
      "mon.v1.ReplicaService/ListSeries server_streaming",
      "mon.v1.ReplicaService/PullParts unary",
      "mon.v1.ReplicaService/ReadReplicas bidi_streaming",
      "mon.v1.ReplicaService/ScanReplicas server_streaming",
      "mon.v1.ReplicaService/SetHostMetadata unary",
      "mon.v1.ReplicaService/SurveyReplicas server_streaming",
      "mon.v1.ReplicaService/WatchReplicas server_streaming",
      "mon.v1.RetentionPeerService/ExchangeRetention unary",
      "mon.v1.ScalingService/GetScaling unary",
      "mon.v1.ScalingService/ListScalingDecisions unary",
      "mon.v1.ScalingService/PauseScaling unary",
      "mon.v1.ScalingService/SetBrokers unary",
      "mon.v1.ScanPeerService/BeginScan unary",
      "mon.v1.ScanPeerService/EndScan unary",
      "mon.v1.ScanPeerService/TellScans unary",
      "mon.v1.ScrapeGroupPeerService/PullHeartbeats unary",
      "mon.v1.ScrapeGroupService/ForgetTargets unary",
      "mon.v1.ScrapeGroupService/ShareTargets unary",
      "mon.v1.TargetPeerService/ListOwnTargets unary",
      "mon.v1.TargetService/ListTargets unary",
      "mon.v1.TargetService/ReportTargets unary",
      "mon.v1.UsagePeerService/ListLimitedHosts unary",
      "mon.v1.UsagePeerService/ListUsage server_streaming",
      "mon.v1.UsageService/GetUsage unary",
      "opentelemetry.proto.collector.metrics.v1.MetricsService/Export unary",
    ]);
  });
});
