import type { Health } from "./health.ts";
import type { Hosts } from "./hosts.ts";
import type { Ingestion } from "./ingestion.ts";
import type { Storage } from "./storage.ts";
import type { Time } from "./time.ts";

/** The areas that hold a broker's state. Protocols, queries, alerts and ports are built on them. */
export interface Core {
  readonly time: Time;
  readonly health: Health;
  readonly storage: Storage;
  readonly ingestion: Ingestion;
  readonly hosts: Hosts;
}
