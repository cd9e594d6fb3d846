import { key } from "../../key.ts";
import { isListenable } from "../../loopback.ts";
import type { Keys } from "../../schema.ts";
import { day, hour, minute } from "../../units.ts";
import { duration, list, text } from "../../value-type.ts";
import type { BrokerConfig } from "../config.ts";
import { hostNameOrWildcard, path, port } from "../values.ts";

/** Where the ports for callers listen. */
export const listenKeys: Keys<BrokerConfig["listen"]> = {
  address: key(text({ what: "an IP address or host name", lengthMax: 253, accepts: isListenable }), {
    default: "127.0.0.1",
    flag: "--listen <address>",
    restart: true,
    description:
      "Address of the gRPC and the HTTP port. Beyond loopback it needs `tls` and a token or certificates, or `insecure: true`.",
  }),
  grpcPort: key(port, {
    default: 7_400,
    flag: "--grpc-port <port>",
    restart: true,
    description: "Port of gRPC, for agents and queries; 0: any free one.",
  }),
  httpPort: key(port, {
    default: 7_480,
    flag: "--http-port <port>",
    restart: true,
    description: "Port of HTTP, for the page, health and metrics; 0: any free one.",
  }),
  otlpGrpcPort: key(port, {
    optional: "none",
    restart: true,
    description: "Further port for OTLP by gRPC, usually 4317.",
  }),
  otlpHttpPort: key(port, {
    optional: "none",
    restart: true,
    description: "The same by HTTP, usually 4318.",
  }),
  hostNames: key(list(hostNameOrWildcard, { of: "host names", itemsMax: 64 }), {
    default: [],
    restart: false,
    description:
      "Further names that the HTTP port answers to, such as a proxy's: `mon.example.org`, `*.mon.svc.cluster.local`. Others get 421.",
  }),
};

/** The certificates of those ports. */
export const tlsKeys: Keys<BrokerConfig["tls"]> = {
  certFile: key(path, {
    optional: "no TLS",
    restart: true,
    description: "Certificate chain of the gRPC and HTTP ports; needs `tls.keyFile`.",
  }),
  keyFile: key(path, {
    optional: "no TLS",
    restart: true,
    description: "Private key of `tls.certFile`.",
  }),
  clientCaFile: key(path, {
    optional: "no client certificates",
    restart: true,
    description: "Authorities that sign callers' certificates. Callers without a certificate need a token.",
  }),
};

/** Tokens of callers. */
export const accessKeys: Keys<BrokerConfig["access"]> = {
  adminToken: key(
    text({
      what: "a token as monctl makes them",
      lengthMax: 64,
      accepts: (token) => /^mon_[0-9a-f]{16}_[A-Za-z0-9_-]{43}$/.test(token),
    }),
    {
      optional: "only the cluster's tokens",
      restart: true,
      secret: true,
      description:
        "An admin's token that this broker always accepts; `monctl tls init` makes one. All brokers of a cluster that it forms accept it too.",
    },
  ),
  tokenLifetimeMs: key(duration({ min: 0, max: 36_500 * day }), {
    default: 0,
    restart: false,
    description: "Longest lifetime of new tokens, and that of those made without one; 0: unlimited.",
  }),
  joinTokenLifetimeMs: key(duration({ min: minute, max: 7 * day }), {
    default: hour,
    restart: false,
    description: "Lifetime of join tokens that are made without one.",
  }),
};
