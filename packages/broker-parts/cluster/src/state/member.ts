/** The state of a member. One that has left may join again, as another incarnation. */
export type MemberState =
  /** It is known and has no share of the ring. */
  | "joining"
  /** It has a share, or is about to get one. */
  | "active"
  /** It hands its share over. */
  | "leaving"
  /** It has no share any more, and is only remembered. */
  | "left"
  /** It has a share and does not answer. */
  | "down";

/** What a broker reports of itself. */
export interface MemberFacts {
  readonly nodeId: string;
  /** Its gRPC port for agents, host:port. */
  readonly agentAddress: string;
  /** Its port for brokers, host:port. */
  readonly peerAddress: string;
  /** Its availability zone, or empty. Copies and voters are spread over zones. */
  readonly zone: string;
  /** Its share of the ring, relative to the others; 1 by default. */
  readonly weight: number;
  /** Its software version, as semver. */
  readonly version: string;
  /** A random id that is created with the data directory. A node that returns with an empty disk has a new one. */
  readonly incarnation: string;
}

/** Facts of a member that an operator has set. They override its configuration. */
export type SetFacts = Partial<Pick<MemberFacts, "weight" | "zone">>;

/** A broker, as the cluster knows it. */
export interface Member extends MemberFacts {
  /** The operator's overrides, or absent if there are none. */
  readonly set?: SetFacts | undefined;
  readonly state: MemberState;
  /** When the state was entered, by the clock of the proposer, milliseconds since the Unix epoch. */
  readonly sinceMs: number;
  /** Set if the member has left because it was down. It is then expected back, until it joins again or is removed. */
  readonly isEvicted?: true | undefined;
}
