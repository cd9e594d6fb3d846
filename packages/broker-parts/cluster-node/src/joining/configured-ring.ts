import type { ConfiguredRing } from "@mon/cluster";
import type { BrokerConfig, LoadedConfig } from "@mon/config";

/** Returns the ring settings that a configuration sets explicitly. */
export function configuredRing({ config, settings }: LoadedConfig<BrokerConfig>): ConfiguredRing {
  const { copies, weightPercent, zone, shardBucketMs, virtualNodes } = config.cluster;
  const isSet = (name: string): boolean => settings.get(`cluster.${name}`)?.origin !== "default";
  return {
    ...(isSet("copies") && { copies }),
    ...(isSet("weightPercent") && { weightPercent }),
    ...(isSet("shardBucketMs") && { shardBucketMs }),
    ...(isSet("virtualNodes") && { virtualNodes }),
    ...(isSet("zone") && { zone }),
  };
}
