import {
  answered,
  type ConfigCommand,
  type ConfigState,
  configPart,
  type OpenPart,
  type SharedLog,
} from "@mon/shared-state";

/** The versions of the configuration. The methods throw `ConnectError`, with UNAVAILABLE if the outcome is unknown. */
export type VersionLog = Omit<OpenPart<ConfigState, ConfigCommand>, "isCurrent">;

export function openVersions(log: SharedLog): VersionLog {
  const part = log.open(configPart);
  return {
    get state() {
      return part.state;
    },
    catchUp: () => answered(() => part.catchUp()),
    propose: (command) => answered(() => part.propose(command)),
    subscribe: (listener) => part.subscribe(listener),
  };
}
