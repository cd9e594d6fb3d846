import type { Clock } from "@mon/base/internal";
import type { Labels } from "@mon/hostmgr/internal";
import type { TargetSource } from "@mon/hostmgr/targets";
import { list, map, number, optional, string, stringMap, struct } from "../decode.ts";
import { addressLabel, metaLabels } from "../labels.ts";
import type { DockerSourceConfig } from "../source-config.ts";
import { engineSource, networkLabels } from "./engine.ts";

const decodeAttachment = struct({ NetworkID: string, IPAddress: string, GlobalIPv6Address: string });
const decodeContainer = struct({
  Id: string,
  Names: list(string),
  Image: string,
  ImageID: string,
  Labels: stringMap,
  Ports: list(struct({ Type: string, IP: string, PrivatePort: number, PublicPort: number })),
  HostConfig: struct({ NetworkMode: string }),
  NetworkSettings: struct({ Networks: map(optional(decodeAttachment)) }),
});
type Attachment = ReturnType<typeof decodeAttachment>;
type Container = ReturnType<typeof decodeContainer>;

/** Creates the source of `docker_sd_configs`. */
export function dockerSource(config: DockerSourceConfig, clock: Clock): TargetSource {
  return engineSource(config, clock, async (engine) => {
    const containers = await engine.listFiltered("containers/json", decodeContainer);
    const networks = await networkLabels(engine, "docker");
    const byNetworkMode = new Map(containers.map((container) => [`container:${container.Id}`, container]));
    return containers
      .filter(({ Names }) => Names.length > 0)
      .map((container) => {
        const attachments = attachmentsOf(container, byNetworkMode).slice(
          0,
          config.matchesFirstNetwork === false ? undefined : 1,
        );
        const targets = attachments.flatMap(({ NetworkID, IPAddress, GlobalIPv6Address }) => {
          const ip = IPAddress || GlobalIPv6Address;
          const network = { ...networks.get(NetworkID), ...metaLabels("docker_network", { ip }) };
          return portTargets(container, ip, config).map((target) => ({ ...target, ...network }));
        });
        return { id: container.Id, labels: containerLabels(container), targets };
      });
  });
}

function containerLabels(container: Container): Labels {
  return {
    ...metaLabels("docker_container", {
      id: container.Id,
      name: container.Names[0],
      network_mode: container.HostConfig.NetworkMode,
      image: container.Image,
      image_id: container.ImageID,
    }),
    ...metaLabels("docker_container_label", container.Labels),
  };
}

/** Returns a container's networks in order of name. A container may share the networks of another. */
function attachmentsOf(container: Container, byNetworkMode: ReadonlyMap<string, Container>): Attachment[] {
  const chain = new Set([container]);
  for (const { NetworkSettings, HostConfig } of chain) {
    const names = Object.keys(NetworkSettings.Networks).sort();
    if (names.length > 0) return names.flatMap((name) => NetworkSettings.Networks[name] ?? []);
    const owner = byNetworkMode.get(HostConfig.NetworkMode);
    if (owner !== undefined) chain.add(owner);
  }
  return [];
}

function portTargets(
  container: Container,
  ip: string,
  { port = 80, hostNetworkingHost = "localhost" }: DockerSourceConfig,
): Labels[] {
  const ports = container.Ports.filter(({ Type }) => Type === "tcp");
  if (ports.length === 0)
    return [
      container.HostConfig.NetworkMode === "host" ? addressLabel(hostNetworkingHost) : addressLabel(ip, port),
    ];
  return ports.map(({ IP, PrivatePort, PublicPort }) => ({
    ...addressLabel(ip, PrivatePort),
    ...metaLabels("docker_port", {
      private: PrivatePort,
      ...(PublicPort > 0 && { public: PublicPort, public_ip: IP }),
    }),
  }));
}
