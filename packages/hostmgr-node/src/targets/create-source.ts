import { assertOptionNames, type Clock } from "@mon/base/internal";
import { systemClock } from "@mon/base/node";
import type { TargetSource } from "@mon/hostmgr/targets";
import { consulSource } from "./consul-source.ts";
import { dnsSource } from "./dns-source.ts";
import { dockerSource } from "./docker/docker-source.ts";
import { swarmSource } from "./docker/swarm-source.ts";
import { fileSource } from "./file-source.ts";
import { httpSource } from "./http-source.ts";
import { kubernetesSource } from "./kubernetes/kubernetes-source.ts";
import type { TargetSourceConfig } from "./source-config.ts";

/** What a source takes from the machine that it runs on. */
export interface TargetSourceOptions {
  /** Default: the system's clock. */
  readonly clock?: Clock;
  /** Default: `process.env`. */
  readonly env?: NodeJS.ProcessEnv;
  /** The file with the name servers and search domains. Default: `/etc/resolv.conf`. */
  readonly resolvConfFile?: string;
  /** The folder with a pod's `token`, `ca.crt` and `namespace`. Default: where Kubernetes mounts it. */
  readonly serviceAccountFolder?: string;
}

/** Creates the source that a configuration describes. It reads no file and makes no connection until it is run. */
export function createTargetSource(
  config: TargetSourceConfig,
  options: TargetSourceOptions = {},
): TargetSource {
  assertOptionNames("createTargetSource", options, [
    "clock",
    "env",
    "resolvConfFile",
    "serviceAccountFolder",
  ]);
  const {
    clock = systemClock,
    env = process.env,
    resolvConfFile = "/etc/resolv.conf",
    serviceAccountFolder = "/var/run/secrets/kubernetes.io/serviceaccount",
  } = options;
  switch (config.kind) {
    case "file":
      return fileSource(config, clock);
    case "http":
      return httpSource(config, clock);
    case "dns":
      return dnsSource(config, clock, resolvConfFile);
    case "consul":
      return consulSource(config, clock, env);
    case "kubernetes":
      return kubernetesSource(config, { clock, env, serviceAccountFolder });
    case "docker":
      return dockerSource(config, clock);
    case "dockerswarm":
      return swarmSource(config, clock);
    default:
      config satisfies never;
      throw new TypeError(
        "the kind of a source must be file, http, dns, consul, kubernetes, docker or dockerswarm",
      );
  }
}
