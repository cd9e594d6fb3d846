import { X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { get as getHttp } from "node:http";
import { get as getHttps } from "node:https";
import { isIP } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import type { RunningProgram } from "./programs.ts";

/** How long to wait for the broker to become ready. Replaying a large store can be slow. */
const readyTimeoutMs = 120_000;
/** The errors of a broker that is too busy to respond, or is exiting. */
const retryableErrors: ReadonlySet<unknown> = new Set(["ABORT_ERR", "ECONNRESET", "ECONNREFUSED", "EPIPE"]);

/** The prometheus.yml and alertmanager.yml that the broker uses. */
export interface PrometheusFiles {
  readonly prometheusConfig?: string | undefined;
  readonly alertmanagerConfig?: string | undefined;
}

/** The message that the broker sends once it listens. */
interface Serving extends PrometheusFiles {
  readonly http: string;
  readonly grpc: string;
  readonly dataDir: string;
  readonly tls: { readonly certFile?: string; readonly clientCaFile?: string };
}

/** A broker, with the URLs at which clients on its machine reach it. */
export interface LocalBroker extends Serving {
  /** The CA of its certificate; undefined without TLS, and for the default CAs. */
  readonly caFile?: string | undefined;
}

/**
 * Waits until the broker is ready.
 *
 * @returns undefined if it exits first
 * @throws if that takes too long, or if an agent could not verify its certificate
 */
export async function brokerOnceReady({ child }: RunningProgram): Promise<LocalBroker | undefined> {
  let serving: Serving | undefined;
  let broker: LocalBroker | undefined;
  child.on("message", (message: string | Serving) => {
    if (typeof message === "object") serving = message;
  });
  const isRunning = (): boolean => child.exitCode === null && child.signalCode === null;
  for (const startedMs = performance.now(); isRunning(); await sleep(50)) {
    if (performance.now() - startedMs > readyTimeoutMs)
      throw new Error(
        `the broker was not ready${broker ? ` at ${broker.http}` : ""} after ${readyTimeoutMs / 1000} s`,
      );
    broker ??= serving && localBrokerOf(serving);
    if (broker !== undefined && (await isReady(broker)) && isRunning()) return broker;
  }
  return undefined;
}

function localBrokerOf(serving: Serving): LocalBroker {
  const { certFile, clientCaFile } = serving.tls;
  const chain = certificatesIn(certFile);
  const [leaf, last] = [chain[0], chain.at(-1)];
  const urls = { http: localUrl(serving.http, leaf), grpc: localUrl(serving.grpc, leaf) };
  if (last === undefined) return { ...serving, ...urls };
  const isRoot = (one: X509Certificate): boolean => one.subject === one.issuer && last.verify(one.publicKey);
  const caFile =
    process.env.MON_AGENT_CA || [clientCaFile, certFile].find((file) => certificatesIn(file).some(isRoot));
  return { ...serving, ...urls, caFile };
}

function certificatesIn(file: string | undefined): X509Certificate[] {
  const text = file === undefined ? "" : readFileSync(file, "latin1");
  const blocks = text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  return blocks.map((block) => new X509Certificate(block));
}

/** Replaces a wildcard address by loopback, and an address that the certificate lacks by the certificate's first name. */
function localUrl(listening: string, certificate: X509Certificate | undefined): string {
  const url = listening.replace(/\/\/(0\.0\.0\.0|\[::\]):/, "//127.0.0.1:");
  if (certificate === undefined) return url;
  const host = new URL(url).hostname.replace(/^\[|\]$/g, "");
  if (isIP(host) === 0 ? certificate.checkHost(host) : certificate.checkIP(host)) return url;
  const name = /(?:DNS|IP Address):([\w.-]+)(?:,|$)/.exec(certificate.subjectAltName ?? "")?.[1];
  return name === undefined ? url : url.replace(/\/\/.*:/, `//${name}:`);
}

/** This does not use `fetch`, which refuses the ports that browsers block. */
function isReady({ http, caFile }: LocalBroker): Promise<boolean> {
  const isSecure = http.startsWith("https:");
  const options = { agent: false, signal: AbortSignal.timeout(2000), ca: caFile && readFileSync(caFile) };
  return new Promise((resolve, reject) => {
    (isSecure ? getHttps : getHttp)(`${http}/readyz`, options, (response) =>
      resolve(response.resume().statusCode === 200),
    ).on("error", (error: NodeJS.ErrnoException) => {
      if (!isSecure || retryableErrors.has(error.code)) return resolve(false);
      const remedy =
        "Set MON_AGENT_CA to the file of its CA, and use a valid certificate that names this machine or 127.0.0.1";
      reject(new Error(`cannot verify the broker's TLS certificate at ${http}: ${error.message}. ${remedy}`));
    });
  });
}
