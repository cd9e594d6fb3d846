import { expect, it } from "vitest";
import { idleSettings } from "../src/ring-settings.ts";
import { applyCommand } from "../src/state/apply-command.ts";
import { emptyClusterState } from "../src/state/cluster-state.ts";
import type { ClusterCommand } from "../src/state/command.ts";
import { announcedVersion } from "../src/state/version.ts";

const member = {
  nodeId: "a",
  incarnation: "1",
  agentAddress: "a:7400",
  peerAddress: "a:7401",
  zone: "",
  weight: 1,
  version: announcedVersion("0.1.0", 2),
};
const parameters = {
  vnodes: 150,
  hash: "crc32-fmix32",
  seed: 0,
  shardBucketMs: 3_600_000,
  replicationFactor: 2,
};
const formed: ClusterCommand[] = [
  { kind: "form", clusterId: "c1", scope: "local", member, parameters, atMs: 1 },
  { kind: "raiseCommandVersion", version: 2, atMs: 1 },
];
const state = formed.reduce(applyCommand, emptyClusterState);

it("a setting that the cluster does not follow is named with the command that has it followed", () => {
  expect(idleSettings(state, "a", { copies: 3, weightPercent: 300, zone: "east" })).toEqual([
    { key: "cluster.copies", configured: "3", agreed: "2", command: "monctl ring set --copies 3" },
    {
      key: "cluster.weightPercent",
      configured: "300",
      agreed: "100",
      command: "monctl ring set --weight a=300",
    },
    { key: "cluster.zone", configured: "east", agreed: "", command: "monctl ring set --zone a=east" },
  ]);
});

it("what agrees, or is not configured, is not named", () => {
  expect(idleSettings(state, "a", { copies: 2, weightPercent: 100 })).toEqual([]);
  expect(idleSettings(state, "a", {})).toEqual([]);
});
