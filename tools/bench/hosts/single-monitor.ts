import {
  type Clock,
  encodeHostsCommand,
  HostMonitor,
  HostsFsm,
  type Probes,
  resolveCheck,
} from "@mon/hostmgr/hosts";

export interface LoneMonitorOptions {
  readonly clock: Clock;
  readonly probes: Probes;
  readonly hosts: number;
  /** The port of every host, which is checked by TCP every 30 s. */
  readonly port: number;
  /** Returns a host's address from its number. */
  readonly addressOf: (host: number) => string;
  /** Called with the size of each command that would go to Raft. */
  readonly onWrite?: (bytes: number) => void;
}

/** Starts a host monitor as if on the only broker. Its proposals are applied at once, without Raft. */
export function startSingleMonitor(options: LoneMonitorOptions): HostMonitor {
  const { clock, probes, hosts, port, addressOf, onWrite } = options;
  const fsm = new HostsFsm((keys) => monitor.agreedOn(keys));
  const monitor: HostMonitor = new HostMonitor({
    clock,
    probes,
    agreed: fsm,
    self: "a",
    ownerOf: () => "a",
    checksOf: ({ key }) => [
      resolveCheck({ checkId: "tcp", kind: "tcp", host: addressOf(Number(key.slice(5))), port }),
    ],
    propose: async (command) => {
      const data = encodeHostsCommand(command);
      onWrite?.(data.length);
      fsm.apply([{ data }]);
    },
  });
  monitor.start();
  for (let i = 0; i < hosts; i++) monitor.see({ source: "file", hostId: `host-${i}`, atMs: clock.now() });
  return monitor;
}
