/** The id and version of a broker. */
export interface BrokerIdentity {
  readonly brokerId: string;
  /** As semver. */
  readonly version: string;
}
