/**
 * Re-exports `@mon/base/address`, which new code should import.
 *
 * @packageDocumentation
 */
export {
  formatHostAndPort,
  type HostAndPort,
  hostAndPortPattern,
  isHostName,
  parseHostAndPort,
} from "@mon/base/address";
