/**
 * A baseline written the conventional way: ConnectRPC, protobuf-es, and one ioredis pipeline per batch. It writes a key for
 * each host and timestamp, a timestamp index for each host, expiries, and a registry of hosts, and it checks every reply. Its
 * only argument is the port of a Redis.
 */
import process from "node:process";
import { connectNodeAdapter } from "@connectrpc/connect-node";
import { Durability, MonitorService, type Report } from "@mon/proto";
import { type ChainableCommander, Redis } from "ioredis";
import { createHttp2Server, open } from "./http2-server.ts";

const retentionSeconds = 7 * 86_400;
const hostRetentionSeconds = 30 * 86_400;

const redis = new Redis({ port: Number(process.argv[2]), enableAutoPipelining: false });

const handle = connectNodeAdapter({
  routes: (router) => {
    router.rpc(MonitorService.method.report, async function* (batches) {
      for await (const { sequence, reports } of batches) {
        const pipeline = redis.pipeline();
        let samplesStored = 0;
        for (const report of reports) {
          assertValid(report);
          write(pipeline, report);
          samplesStored += report.samples.length;
        }
        for (const [error] of (await pipeline.exec()) ?? []) if (error !== null) throw error;
        const outcome = {
          reportsStored: reports.length,
          samplesStored,
          durability: Durability.PROCESS,
          copies: 1,
        };
        yield { sequence, outcome };
      }
    });
  },
});
open(createHttp2Server().on("request", handle));

function assertValid({ hostId, timestampMs, samples }: Report): void {
  if (!/^[A-Za-z0-9][A-Za-z0-9._-]{0,127}$/.test(hostId)) throw new TypeError(`host_id: ${hostId}`);
  if (timestampMs <= 0n) throw new TypeError(`timestamp_ms: ${timestampMs}`);
  for (const { name, value } of samples) {
    if (!/^[a-zA-Z_:][a-zA-Z0-9_:]*$/.test(name)) throw new TypeError(`name: ${name}`);
    if (!Number.isFinite(value)) throw new TypeError(`value: ${value}`);
  }
}

function write(pipeline: ChainableCommander, { hostId, timestampMs, samples }: Report): void {
  const at = String(timestampMs);
  const key = `monitor:metrics:{${hostId}}:${at}`;
  const index = `monitor:index:metrics:{${hostId}}`;
  const host = `monitor:hosts:{${hostId}}`;
  const values: Record<string, number> = {};
  for (const { name, labels, value } of samples)
    values[labels.reduce((text, label) => `${text},${label.name}=${label.value}`, name)] = value;
  pipeline
    .hset(key, values)
    .expire(key, retentionSeconds)
    .zadd(index, at, at)
    .zremrangebyscore(index, "-inf", Number(timestampMs) - retentionSeconds * 1_000)
    .expire(index, retentionSeconds)
    .hset(host, { last_seen: at })
    .expire(host, hostRetentionSeconds)
    .zadd("monitor:hosts:index", at, hostId);
}
