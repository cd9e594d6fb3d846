import type { Clock } from "@mon/base/internal";
import type { Labels } from "@mon/hostmgr/internal";
import type { TargetGroup, TargetSource } from "@mon/hostmgr/targets";
import { boolean, list, number, optional, string, stringMap, struct, unknown } from "../decode.ts";
import { addressLabel, metaLabels } from "../labels.ts";
import type { SwarmSourceConfig } from "../source-config.ts";
import { type Engine, engineSource, networkLabels } from "./engine.ts";

const decodePort = struct({ Name: string, Protocol: string, PublishedPort: number, PublishMode: string });
const decodeNode = struct({
  ID: string,
  Spec: struct({ Role: string, Availability: string, Labels: stringMap }),
  Description: struct({
    Hostname: string,
    Platform: struct({ Architecture: string, OS: string }),
    Engine: struct({ EngineVersion: string }),
  }),
  Status: struct({ State: string, Addr: string }),
  ManagerStatus: optional(struct({ Leader: boolean, Reachability: string, Addr: string })),
});
const decodeService = struct({
  ID: string,
  Spec: struct({
    Name: string,
    Labels: stringMap,
    Mode: struct({ Global: unknown, Replicated: unknown }),
    TaskTemplate: struct({ ContainerSpec: struct({ Hostname: string, Image: string }) }),
  }),
  Endpoint: struct({
    Ports: list(decodePort),
    VirtualIPs: list(struct({ NetworkID: string, Addr: string })),
  }),
  UpdateStatus: struct({ State: string }),
});
const decodeTask = struct({
  ID: string,
  ServiceID: string,
  NodeID: string,
  Slot: number,
  DesiredState: string,
  Spec: struct({ ContainerSpec: struct({ Labels: stringMap }) }),
  Status: struct({
    State: string,
    ContainerStatus: struct({ ContainerID: string }),
    PortStatus: struct({ Ports: list(decodePort) }),
  }),
  NetworksAttachments: list(struct({ Network: struct({ ID: string }), Addresses: list(string) })),
});

/** A port to scrape, with the labels that describe it. */
interface Port {
  readonly port: number;
  readonly labels?: Labels;
}

/** Creates the source of `dockerswarm_sd_configs`. */
export function swarmSource(config: SwarmSourceConfig, clock: Clock): TargetSource {
  const findGroups = { nodes: nodeGroups, services: serviceGroups, tasks: taskGroups }[config.role];
  return engineSource(config, clock, (engine) => findGroups(engine, config.port ?? 80));
}

async function nodeGroups(engine: Engine, port: number): Promise<TargetGroup[]> {
  return (await engine.listFiltered("nodes", decodeNode)).map((node) => ({
    id: node.ID,
    labels: {
      ...nodeLabels(node),
      ...metaLabels("dockerswarm_node", {
        engine_version: node.Description.Engine.EngineVersion,
        manager_leader: node.ManagerStatus?.Leader,
        manager_reachability: node.ManagerStatus?.Reachability,
        manager_address: node.ManagerStatus?.Addr,
      }),
    },
    targets: [addressLabel(node.Status.Addr, port)],
  }));
}

async function serviceGroups(engine: Engine, defaultPort: number): Promise<TargetGroup[]> {
  const services = await engine.listFiltered("services", decodeService);
  const networks = await networkLabels(engine, "dockerswarm");
  return services.map((service) => {
    const { Hostname, Image } = service.Spec.TaskTemplate.ContainerSpec;
    const ports = service.Endpoint.Ports.filter(isTcp).map(({ Name, PublishedPort, PublishMode }) => ({
      port: PublishedPort,
      labels: metaLabels("dockerswarm_service_endpoint_port", { name: Name, publish_mode: PublishMode }),
    }));
    return {
      id: service.ID,
      labels: {
        ...serviceLabels(service),
        ...metaLabels("dockerswarm_service", {
          task_container_hostname: Hostname,
          task_container_image: Image,
          updating_status: service.UpdateStatus.State,
        }),
      },
      targets: service.Endpoint.VirtualIPs.flatMap(({ Addr, NetworkID }) =>
        targetsAt(Addr, orDefault(ports, defaultPort), networks.get(NetworkID)),
      ),
    };
  });
}

async function taskGroups(engine: Engine, defaultPort: number): Promise<TargetGroup[]> {
  const tasks = await engine.listFiltered("tasks", decodeTask);
  const services = new Map((await engine.listAll("services", decodeService)).map((each) => [each.ID, each]));
  const nodes = new Map((await engine.listAll("nodes", decodeNode)).map((each) => [each.ID, each]));
  const networks = await networkLabels(engine, "dockerswarm");
  return tasks.map((task) => {
    const service = services.get(task.ServiceID);
    const node = nodes.get(task.NodeID);
    const servicePorts = orDefault(taskPorts(service?.Endpoint.Ports ?? []), defaultPort);
    return {
      id: task.ID,
      labels: {
        ...metaLabels("dockerswarm_task", {
          id: task.ID,
          desired_state: task.DesiredState,
          state: task.Status.State,
          slot: task.Slot,
          container_id: task.Status.ContainerStatus.ContainerID,
        }),
        ...metaLabels("dockerswarm_container_label", task.Spec.ContainerSpec.Labels),
        ...(service && serviceLabels(service)),
        ...(node && nodeLabels(node)),
      },
      targets: [
        ...targetsAt(node?.Status.Addr ?? "", taskPorts(task.Status.PortStatus.Ports)),
        ...task.NetworksAttachments.flatMap(({ Network, Addresses }) =>
          Addresses.flatMap((address) => targetsAt(address, servicePorts, networks.get(Network.ID))),
        ),
      ],
    };
  });
}

function nodeLabels({ ID, Spec, Description, Status }: ReturnType<typeof decodeNode>): Labels {
  return {
    ...metaLabels("dockerswarm_node", {
      id: ID,
      role: Spec.Role,
      availability: Spec.Availability,
      hostname: Description.Hostname,
      platform_architecture: Description.Platform.Architecture,
      platform_os: Description.Platform.OS,
      status: Status.State,
      address: Status.Addr,
    }),
    ...metaLabels("dockerswarm_node_label", Spec.Labels),
  };
}

function serviceLabels({ ID, Spec }: ReturnType<typeof decodeService>): Labels {
  const mode = Spec.Mode.Global ? "global" : Spec.Mode.Replicated ? "replicated" : "";
  return {
    ...metaLabels("dockerswarm_service", { id: ID, name: Spec.Name, mode }),
    ...metaLabels("dockerswarm_service_label", Spec.Labels),
  };
}

function taskPorts(ports: readonly ReturnType<typeof decodePort>[]): Port[] {
  return ports.filter(isTcp).map(({ PublishedPort, PublishMode }) => ({
    port: PublishedPort,
    labels: metaLabels("dockerswarm_task_port", { publish_mode: PublishMode }),
  }));
}

/** Returns a target for each port of an address, which may have a prefix length. A service in the host's network has no address. */
function targetsAt(address: string, ports: readonly Port[], network?: Labels): Labels[] {
  if (address === "") return [];
  return ports.map(({ port, labels }) => ({
    ...addressLabel(address.replace(/\/\d+$/, ""), port),
    ...labels,
    ...network,
  }));
}

function orDefault(ports: readonly Port[], port: number): readonly Port[] {
  return ports.length > 0 ? ports : [{ port }];
}

function isTcp({ Protocol }: ReturnType<typeof decodePort>): boolean {
  return Protocol === "tcp";
}
